/** The calls of the last minutes, in a form that processes can exchange and add up. */

import { type Static, Type } from "@sinclair/typebox";
import { Value } from "@sinclair/typebox/value";
import type { FunctionMetrics } from "#api/functions/api.ts";
import { parseJson } from "#util/json.ts";

const windowMinutes = 5;
/** Each latency bucket is this much wider than the previous one. A percentile is accurate to about 20%. */
const bucketGrowth = Math.SQRT2;
/**
 * The number of functions in one report. It keeps the reports of all processes within the size limit of a ConfigMap.
 */
const maxReported = 100;

const Minute = Type.Object({
  /** Minutes since the epoch. */
  minute: Type.Integer(),
  errors: Type.Integer(),
  /** The number of calls in each latency bucket that has any. */
  buckets: Type.Record(Type.Integer(), Type.Integer()),
});
export type Minute = Static<typeof Minute>;

const Report = Type.Object({ functions: Type.Record(Type.String(), Type.Array(Minute)) });

const minuteOf = (now: number): number => Math.floor(now / 60_000);
const isRecent = ({ minute }: Minute, now: number): boolean => minute > minuteOf(now) - windowMinutes;
const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);
const callsOf = (minutes: readonly Minute[]): number => sum(minutes.flatMap(({ buckets }) => Object.values(buckets)));

/** Adds a call to a function's minutes, which are sorted from oldest to newest. */
export function recordCall(minutes: Minute[], now: number, durationMs: number, hasFailed: boolean): void {
  let last = minutes.at(-1);
  if (last?.minute !== minuteOf(now)) {
    last = { minute: minuteOf(now), errors: 0, buckets: {} };
    if (minutes.push(last) > windowMinutes) minutes.shift();
  }

  // Bucket 0 is for calls of about 0.1 ms.
  const bucket = Math.max(0, Math.round(Math.log(durationMs * 10) / Math.log(bucketGrowth)));
  last.buckets[bucket] = (last.buckets[bucket] ?? 0) + 1;
  if (hasFailed) last.errors++;
}

/** Returns the report of one process, with its busiest functions. The keys are `NAMESPACE/NAME`. */
export function reportOf(
  functions: Iterable<readonly [string, readonly Minute[]]>,
  now: number,
): Static<typeof Report> {
  const recent = [...functions]
    .map(([key, allMinutes]) => ({ key, minutes: allMinutes.filter((one) => isRecent(one, now)) }))
    .filter(({ minutes }) => minutes.length > 0)
    .sort((one, other) => callsOf(other.minutes) - callsOf(one.minutes));
  return { functions: Object.fromEntries(recent.slice(0, maxReported).map(({ key, minutes }) => [key, minutes])) };
}

/** Returns the functions in a stored report. A damaged report has none. */
export function parseReport(text: string): Static<typeof Report>["functions"] {
  try {
    const report: unknown = parseJson(text);
    return Value.Check(Report, report) ? report.functions : {};
  } catch {
    return {};
  }
}

/** Adds up a function's minutes from all processes. */
export function summarize(allMinutes: readonly Minute[], now: number): FunctionMetrics {
  const minutes = allMinutes.filter((one) => isRecent(one, now));
  const calls = callsOf(minutes);
  const buckets = minutes.flatMap((minute) => Object.entries(minute.buckets)).sort(([a], [b]) => Number(a) - Number(b));
  const percentile = (share: number): number => {
    let cumulativeCount = 0;
    for (const [bucket, count] of buckets) {
      cumulativeCount += count;
      if (cumulativeCount >= share * calls) return Number((bucketGrowth ** Number(bucket) / 10).toPrecision(2));
    }

    return 0;
  };

  return {
    windowSeconds: windowMinutes * 60,
    calls,
    errors: sum(minutes.map(({ errors }) => errors)),
    ...(calls > 0 && { latencyMs: { p50: percentile(0.5), p95: percentile(0.95), p99: percentile(0.99) } }),
  };
}
