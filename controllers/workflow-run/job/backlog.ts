/**
 * Counts the started jobs that are waiting instead of executing. Starting more jobs would only slow those jobs down. Jobs that
 * execute long steps do not count, so a run still fills a pool of any size.
 */

import type { Run } from "#api/kinds/run.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { type ReconcileTime, reconcileTime } from "#kube/reconcile-time.ts";
import { maxBacklog } from "#machines/job/setup.ts";
import { isActive } from "#machines/work/derive.ts";
import { parseTime } from "#util/time.ts";
import type { Work } from "#util/work.ts";
import { ifOwned, type ObservedState, type RunContext } from "../run/context.ts";

/** A step counts as executing after this time. Shorter steps are limited by the API server, and not by slots. */
export const executingAfterMs = 500;

export interface Backlog {
  /** The jobs whose step is being created, scheduled or recorded. */
  inTransit: number;
  /** The jobs whose step is waiting for a slot, by Runtime. A Runtime is listed only if steps are waiting on all of its Pods. */
  readonly waitingForSlot: ReadonlyMap<string, number>;
}

/** Returns the name of the Run of a job's current step. A gate has no Run. */
export function currentRunName({ steps }: Pick<JobStatus | StepStatus, "steps">): string | undefined {
  const step: StepStatus | undefined = steps?.find(isActive);
  return step && (step.runName ?? currentRunName(step));
}

export function* backlogOf(context: RunContext, jobs: readonly JobStatus[]): Work<Backlog> {
  const active = jobs.filter(isActive);
  // Fewer jobs cannot fill the backlog, so their steps set no timer.
  const time = active.length < maxBacklog ? reconcileTime(context.now) : context;
  let inTransit = 0;
  const waiting: Run[] = [];
  for (const job of active) {
    const name = currentRunName(job);
    if (name === undefined) continue;
    yield;
    const found = context.runs.get(name);
    if (found?.kind !== "owned" || isInTransit(context, found.object, time)) inTransit++;
    else if (found.object.status?.reason === "InsufficientCapacity") waiting.push(found.object);
  }
  const waitingForSlot = new Map<string, number>();
  for (const [runtime, runs] of Map.groupBy(waiting, ({ spec }) => spec.runtime)) {
    const fullPods = new Set(runs.map((run) => workspaceStatusOf(context, run)?.boundPod));
    if (fullPods.size >= (context.runtimeOf(runtime)?.status?.readyReplicas ?? 0))
      waitingForSlot.set(runtime, runs.length);
  }
  return { inTransit, waitingForSlot };
}

function isInTransit(context: RunContext, run: Run, { now, hasPassed }: ReconcileTime): boolean {
  const { phase = "Pending", reason, startTime } = run.status ?? {};
  const start = parseTime(startTime) ?? 0;
  // The start time comes from the clock of another node, which may be ahead.
  if (phase === "Running") return start - now < executingAfterMs && !hasPassed(start + executingAfterMs);
  if (phase !== "Pending" || reason === undefined) return true;
  // A workspace that is waiting for Pods must not hold back other jobs, because autoscaling counts the workspaces.
  const workspace = workspaceStatusOf(context, run);
  return reason === "WorkspaceNotBound" && (workspace?.phase === "Bound" || workspace?.reason === undefined);
}

function workspaceStatusOf({ workspaces }: ObservedState, { spec }: Run) {
  return ifOwned(workspaces.get(spec.workspace?.name ?? ""))?.status;
}
