/** Decides which runs a backfill starts. This module is pure. Times are in milliseconds since the epoch. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { createdAt, type New } from "#api/meta.ts";
import { labelValue, scheduledRunName } from "#api/names.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { jsonEqual } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import type { Schedule } from "../plain/triggers.ts";
import { localTime, nextTime } from "./schedule.ts";
import { type Entry, pendingTime, runName, runSpec } from "./scheduled-run.ts";

const day = 86_400_000;

/** A backfill starts no run this close to a scheduled time, because the controller might not see that run in time. */
const scheduleMarginMs = 10_000;

/**
 * Yields the past times from `from` to `to`, inclusive. Each bound is an RFC 3339 time, or a date in the entry's time
 * zone.
 */
export function* timesBetween(
  schedule: Schedule,
  from: string,
  to: string | undefined,
  now: number,
): Generator<number> {
  const first = parseTime(from) ?? startOfDay(schedule, Date.parse(from));
  const last = to === undefined ? now : (parseTime(to) ?? startOfDay(schedule, Date.parse(to) + day) - 1);
  let time = nextTime(schedule, first - 1);
  for (; time !== undefined && time <= Math.min(last, now); time = nextTime(schedule, time)) yield time;
}

/** Converts midnight in UTC to the start of the same date in the entry's time zone. */
function startOfDay(schedule: Schedule, midnight: number): number {
  const date = new Date(midnight);
  const cron = `0 0 ${date.getUTCDate()} ${date.getUTCMonth() + 1} *`;
  return nextTime({ ...schedule, cron }, midnight - day) ?? midnight;
}

/** What a backfill does about one scheduled time. */
export interface BackfillItem {
  readonly scheduledTime: string;
  /** A time is `due` if the controller is still going to start its run. */
  readonly state: "missing" | "active" | "succeeded" | "due";
  /** The run to create if the state is `missing`, and otherwise the run that makes a new run unnecessary. */
  readonly run: New<WorkflowRun>;
}

/**
 * @param runs the Workflow's top-level runs in the cluster and in the archive
 * @param options `rerunBefore` also repeats the times that have succeeded before it
 */
export function planBackfill(
  entry: Entry,
  times: readonly number[],
  runs: readonly WorkflowRun[],
  { now, rerunBefore = 0 }: { readonly now: number; readonly rerunBefore?: number | undefined },
): BackfillItem[] {
  const due = pendingTime(entry, runs, now);
  // The stored runs of releases up to 0.2.0, including archived runs, have their time only in their name.
  const byTime = Map.groupBy(runs, ({ metadata, spec }) => parseTime(spec.scheduledTime) ?? metadata.name);
  const names = new Set(runs.map(({ metadata }) => metadata.name));
  return times.map((time): BackfillItem => {
    const scheduledTime = localTime(entry.spec, time);
    const run = backfillRun(entry, time, names);
    const earlier = [
      ...(byTime.get(time) ?? []).filter((other) => isSameWork(run, other)),
      ...(byTime.get(runName(entry, time)) ?? []),
    ];
    const active = earlier.find(({ status }) => !hasEnded(status?.phase));
    if (active) return { scheduledTime, state: "active", run: active };

    // A failed run can have destroyed the work of an earlier success.
    const [latest] = earlier.toSorted((a, b) => endOf(b) - endOf(a));
    if (latest?.status?.phase === "Succeeded" && endOf(latest) >= rerunBefore)
      return { scheduledTime, state: "succeeded", run: latest };
    return { scheduledTime, state: time === due ? "due" : "missing", run };
  });
}

const endOf = ({ status }: WorkflowRun): number => parseTime(status?.completionTime) ?? 0;

/** Returns a time after the end of all finished runs. It comes from the cluster's clock, so later runs end after it. */
export const timeAfterRuns = (runs: readonly WorkflowRun[]): number =>
  Math.floor(runs.reduce((latest, run) => Math.max(latest, endOf(run)), 0)) + 1;

/**
 * Whether the schedule is about to start a run, which has priority over a backfill.
 *
 * @param previous the backfill's previous run
 */
export function isScheduleNext(entry: Entry, previous: WorkflowRun | undefined, now: number): boolean {
  const isImminent = !entry.spec.suspend && (nextTime(entry.spec, now) ?? Infinity) <= now + scheduleMarginMs;
  return isImminent || pendingTime(entry, previous === undefined ? [] : [previous], now) !== undefined;
}

const entryIdOf = ({ metadata }: New<WorkflowRun>): string | undefined =>
  metadata.labels?.[labels.scheduleId] ?? metadata.labels?.[labels.backfill];

/** An entry's inputs change when it is edited, and its ID can change when its Workflow is created again. */
const isSameWork = (run: New<WorkflowRun>, other: WorkflowRun): boolean =>
  (entryIdOf(run) !== undefined && entryIdOf(run) === entryIdOf(other)) ||
  jsonEqual(run.spec.inputs ?? {}, other.spec.inputs ?? {});

/**
 * Returns the failed runs for which a later run does the same work. A Retry of such a run could overwrite the later
 * run's results.
 *
 * @param runs the Workflow's top-level runs in the cluster, followed by its runs in the archive
 */
export function supersededRuns(runs: readonly WorkflowRun[]): WorkflowRun[] {
  // The archived copy of a run that is still in the cluster can have an earlier attempt.
  const current = new Map(runs.toReversed().map((run) => [run.metadata.uid, run]));
  const byTime = Map.groupBy(current.values(), ({ spec }) => parseTime(spec.scheduledTime));
  byTime.delete(undefined);
  return [...byTime.values()].flatMap((sameTime) =>
    sameTime.filter((run) => run.status?.phase === "Failed" && sameTime.some((other) => supersedes(other, run))),
  );
}

function supersedes(other: WorkflowRun, run: WorkflowRun): boolean {
  if (!isSameWork(run, other)) return false;
  if (!hasEnded(other.status?.phase) || endOf(other) > endOf(run)) return true;
  // An old run that was retried has ended last, but a newer run has already succeeded.
  return other.status?.phase === "Succeeded" && createdAt(other) > createdAt(run);
}

/**
 * Concurrent backfills choose the same name, so they share the run. The run lacks the labels of a scheduled run, so
 * `Replace` and the entry's history limits ignore it.
 */
function backfillRun(entry: Entry, time: number, usedNames: ReadonlySet<string>): New<WorkflowRun> {
  const { name: workflow, namespace = "" } = entry.workflow.metadata;
  const { id } = entry.status;
  const runLabels = { [labels.workflow]: labelValue(workflow), [labels.backfill]: id };
  for (let repetition = 0; ; repetition++) {
    const name = scheduledRunName(workflow, `backfill/${id}/${repetition}`, time);
    if (!usedNames.has(name)) return { metadata: { name, namespace, labels: runLabels }, spec: runSpec(entry, time) };
  }
}
