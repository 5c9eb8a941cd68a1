/**
 * Computes whether one `on.schedule` entry produces successes. This module is pure. Times are in milliseconds since the
 * epoch.
 */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { resultsOf, withResults } from "#controllers/workflow-result/results.ts";
import { jsonEqual } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import { nextTime } from "#workflows/schedules/schedule.ts";
import { belongsTo, type Entry, type EntryStatus } from "#workflows/schedules/scheduled-run.ts";

/** Returns the entry's status with the last success and the last failure of its own runs. */
export function withEntryResults(entry: Entry, runs: readonly WorkflowRun[]): EntryStatus {
  const { status, workflow } = entry;
  let updated = status;
  for (const run of runs.filter((run) => belongsTo(status, run))) {
    const { lastRun: _, ...times } = resultsOf(run) ?? {};
    if (mayHaveRecovered(entry, times.lastFailureTime)) continue;

    // Earlier runs belong to a deleted Workflow that had the same name.
    updated = withResults(updated, times, workflow.metadata.creationTimestamp);
  }

  return updated;
}

/**
 * Whether a deleted run may have succeeded after this failure. In the stored data of releases up to 0.3.0, only
 * the Workflow has a last success, so an old failure would raise a false alert.
 */
function mayHaveRecovered({ spec, status, workflow }: Entry, failureTime: string | undefined): boolean {
  if (spec.successfulJobsHistoryLimit !== 0 || status.lastSuccessTime !== undefined) return false;

  const failedAt = parseTime(failureTime) ?? Number.POSITIVE_INFINITY;
  const lastStart = parseTime(status.lastScheduleTime) ?? 0;
  const lastSuccess = parseTime(workflow.status?.lastSuccessTime) ?? 0;
  return failedAt < Math.min(lastStart, lastSuccess);
}

/** Whether deleting the run would lose a success or a failure of the entry. */
export const hasUnrecordedResult = (entry: Entry, run: WorkflowRun): boolean =>
  !jsonEqual(withEntryResults(entry, [run]), entry.status);

/**
 * Returns the time by which the entry should have succeeded again: the scheduled time after the start of an unfinished
 * run. A run that started before the last success does not count, because long runs can overlap in a healthy schedule.
 */
export function expectedSuccessTime({ spec, status }: Entry, runs: readonly WorkflowRun[]): number | undefined {
  const lastSuccess = parseTime(status.lastSuccessTime) ?? 0;
  const starts = runs
    .filter((run) => belongsTo(status, run) && !hasEnded(run.status?.phase) && !run.status?.suspended)
    .map((run) => parseTime(run.status?.startTime ?? run.metadata.creationTimestamp) ?? 0)
    .filter((start) => start >= lastSuccess);
  if (starts.length === 0) return undefined;

  const firstStart = starts.reduce((first, start) => Math.min(first, start));
  return nextTime(spec, Math.max(firstStart, parseTime(status.since) ?? 0));
}
