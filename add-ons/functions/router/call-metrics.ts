import type { FunctionMetrics } from "#api/functions/api.ts";
import { objectKey } from "#api/meta.ts";
import { configMaps } from "#kube/builtin.ts";
import type { ExposedMetric, Metric, Sample } from "#process/metrics.ts";
import { seconds } from "#process/registry.ts";
import { Memo } from "#serving/access/memo.ts";
import type { Cancel } from "#system/ports.ts";
import { type Minute, parseReport, recordCall, reportOf, summarize } from "./recent-calls.ts";
import { type ReportDeps, ReportWriter } from "./report-writer.ts";

/** The number of functions that have separate series. Further functions share the label value `_other`. */
const maxFunctions = 500;
/** The series of a function are removed after this many milliseconds without a call. */
const idleMs = 3_600_000;
/** The delay between a call and the report that includes it. */
const reportMs = 10_000;
/** How long the reports of other processes are cached. */
const cacheMs = 2000;

interface Series {
  readonly labels: { readonly function_namespace: string; readonly function: string };
  /** By class of status code, such as `2xx`. */
  readonly calls: Record<string, number>;
  /** By reason. */
  readonly errors: Record<string, number>;
  readonly minutes: Minute[];
  inFlight: number;
  lastCallAt: number;
}

/** How a call ended. `error` is the reason why it counts as an error. */
export type EndCall = (code: number, error: string | undefined) => void;

/**
 * Counts calls for Prometheus, and shares a summary with the other processes so that the console needs no Prometheus.
 */
export class CallMetrics {
  readonly #deps: ReportDeps;
  readonly #ref: { readonly namespace: string; readonly name: string };
  readonly #writer: ReportWriter;
  readonly #others: Memo<readonly Readonly<Record<string, Minute[]>>[]>;
  /** By `NAMESPACE/NAME`. */
  readonly #series = new Map<string, Series>();
  readonly #durations = seconds(
    "kruntimes_function_call_duration_seconds",
    "Time from the arrival of a function call to the end of its response, including any wait for a replica.",
    "function_namespace",
    "function",
  );
  #cancelReport: Cancel | undefined;
  #isClosed = false;

  /** @param ref the ConfigMap for the summaries */
  constructor(deps: ReportDeps, ref: { readonly namespace: string; readonly name: string }) {
    this.#deps = deps;
    this.#ref = ref;
    this.#writer = new ReportWriter(deps, ref);
    this.#others = new Memo(deps.clock, 1);
  }

  /** Call this only for a function that exists, so that callers cannot make up label values. */
  begin(namespace: string, name: string): EndCall {
    const { clock } = this.#deps;
    const series = this.#seriesOf(namespace, name);
    const startedAt = clock.monotonic();
    series.inFlight++;
    return (code, error) => {
      series.inFlight--;
      series.lastCallAt = clock.monotonic();
      const durationMs = series.lastCallAt - startedAt;
      const codeClass = `${Math.floor(code / 100)}xx`;
      series.calls[codeClass] = (series.calls[codeClass] ?? 0) + 1;
      if (error !== undefined) series.errors[error] = (series.errors[error] ?? 0) + 1;

      this.#durations.observe(series.labels, durationMs / 1000);
      recordCall(series.minutes, clock.now(), durationMs, error !== undefined);
      this.#planReport();
    };
  }

  /** Returns the metrics for a scrape. */
  collect(): readonly ExposedMetric[] {
    this.#removeIdle();
    const allSeries = [...this.#series.values()];
    const metric = (name: string, type: Metric["type"], help: string, samplesOf: (series: Series) => Sample[]) => ({
      name: `kruntimes_function_${name}`,
      type,
      help,
      samples: allSeries.flatMap(samplesOf),
    });
    const byLabel = (label: string, field: "calls" | "errors") => (series: Series) =>
      Object.entries(series[field]).map(([key, value]) => ({ labels: { ...series.labels, [label]: key }, value }));
    return [
      metric("calls_total", "counter", "Number of function calls, by class of status code.", byLabel("code", "calls")),
      metric(
        "call_errors_total",
        "counter",
        "Number of failed function calls, by reason.",
        byLabel("reason", "errors"),
      ),
      metric("calls_in_flight", "gauge", "Number of function calls that are running or waiting.", (series) => [
        { labels: series.labels, value: series.inFlight },
      ]),
      this.#durations,
    ];
  }

  /** Returns the recent calls of a function through all processes. */
  async summary(namespace: string, name: string): Promise<FunctionMetrics> {
    const { client, clock, replica } = this.#deps;
    const read = async () => {
      const { data = {} } = await client.of(configMaps).get(this.#ref);
      return Object.entries(data).flatMap(([key, text]) => (key === replica ? [] : [parseReport(text)]));
    };

    const others = await this.#others.get("", () => cacheMs, read);
    const key = objectKey(namespace, name);
    const localMinutes = this.#series.get(key)?.minutes ?? [];
    return summarize([...localMinutes, ...others.flatMap((functions) => functions[key] ?? [])], clock.now());
  }

  /** Reports the calls that have not been reported yet. */
  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#cancelReport === undefined) return;

    this.#cancelReport();
    await this.#report();
  }

  #seriesOf(namespace: string, name: string): Series {
    const key = objectKey(namespace, name);
    const known = this.#series.get(key);
    if (known !== undefined) return known;
    if (this.#series.size >= maxFunctions && name !== "_other") return this.#seriesOf("_other", "_other");

    const labels = { function_namespace: namespace, function: name };
    const series = { labels, calls: {}, errors: {}, minutes: [], inFlight: 0, lastCallAt: 0 };
    this.#series.set(key, series);
    return series;
  }

  #removeIdle(): void {
    for (const [key, { labels, inFlight, lastCallAt }] of this.#series) {
      if (inFlight > 0 || this.#deps.clock.monotonic() < lastCallAt + idleMs) continue;

      this.#series.delete(key);
      this.#durations.remove(labels);
    }
  }

  #planReport(): void {
    if (!this.#isClosed) this.#cancelReport ??= this.#deps.clock.after(reportMs, () => void this.#report());
  }

  async #report(): Promise<void> {
    this.#cancelReport = undefined;
    this.#removeIdle();
    const functions = [...this.#series].map(([key, { minutes }]) => [key, minutes] as const);
    if (!(await this.#writer.write(reportOf(functions, this.#deps.clock.now())))) this.#planReport();
  }
}
