/** Computes the fields of a Workflow's status that report how its runs have ended. This module is pure. */

import type { LastRun, WorkflowStatus } from "#api/kinds/workflow.ts";
import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { parseTime } from "#util/time.ts";
import { ownerOf } from "#workflows/runs/calls.ts";

export type Results = Pick<WorkflowStatus, "lastRun" | "lastSuccessTime" | "lastFailureTime">;

/** Returns undefined unless the run is a finished top-level run. A trial has no results. */
export function resultsOf(run: WorkflowRun): Results | undefined {
  if (isTrial(run)) return undefined;

  const { metadata, status } = run;
  if (status?.completionTime === undefined || !hasEnded(status.phase) || ownerOf(run) !== undefined) return undefined;

  const { completionTime } = status;
  const lastRun = { name: metadata.name, result: resultOf(status), completionTime };
  if (lastRun.result === "Succeeded") return { lastRun, lastSuccessTime: completionTime };

  // A schedule whose policy or concurrency group replaces every run never finishes its work.
  const isScheduled = metadata.labels?.[labels.schedule] !== undefined;
  const isIntended = lastRun.result === "Stopped" && (!isScheduled || wasStoppedByUser(status));
  return isIntended ? { lastRun } : { lastRun, lastFailureTime: completionTime };
}

function wasStoppedByUser({
  shutdown,
  observedSpecShutdown,
  actionHistory = [],
  attempt = 1,
}: WorkflowRunStatus): boolean {
  const requests = actionHistory.filter((entry) => entry.attempt === attempt && entry.gates === undefined);
  // Stored data: up to 0.6.0, a user could also stop a run with spec.shutdown.
  return shutdown === observedSpecShutdown || requests.some(({ action }) => action === shutdown);
}

function resultOf({ phase, reason }: WorkflowRunStatus): LastRun["result"] {
  if (phase === "Succeeded") return phase;
  if (reason === "Stopped" || reason === "Terminated") return "Stopped";
  return reason === "TimedOut" ? reason : "Failed";
}

const isAfter = (time: string | undefined, other: string | undefined): boolean =>
  (parseTime(time) ?? 0) > (parseTime(other) ?? 0);

/**
 * Keeps the latest value of each field, so results can arrive repeatedly and in any order.
 *
 * @param since results from before this time are ignored
 */
export function withResults<T extends Results>(known: T, added: Results, since?: string): T {
  const { lastRun, lastSuccessTime, lastFailureTime } = added;
  const isNew = (time: string | undefined, old: string | undefined) => isAfter(time, old) && !isAfter(since, time);
  return {
    ...known,
    ...(isNew(lastRun?.completionTime, known.lastRun?.completionTime) && { lastRun }),
    ...(isNew(lastSuccessTime, known.lastSuccessTime) && { lastSuccessTime }),
    ...(isNew(lastFailureTime, known.lastFailureTime) && { lastFailureTime }),
  };
}

/** Whether a run has failed, and no run has succeeded since. */
export const isFailing = ({ lastFailureTime, lastSuccessTime }: Results = {}): boolean =>
  isAfter(lastFailureTime, lastSuccessTime);

/** Whether a backfill started the run for a time other than the latest. Its result says nothing about today's work. */
export const isForPastTime = ({ metadata, spec }: WorkflowRun, { lastScheduleTime }: WorkflowStatus = {}): boolean =>
  metadata.labels?.[labels.backfill] !== undefined &&
  (lastScheduleTime === undefined || isAfter(lastScheduleTime, spec.scheduledTime));
