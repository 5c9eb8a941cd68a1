import type { JobStatus, StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { workspaceDueTime } from "#machines/job/retry.ts";
import { workspaceNameOf } from "#workflows/children/workspace.ts";
import { calledRunName } from "#workflows/runs/calls.ts";

/** Returns the names of the unfinished Runs in the stored status. */
export function namedRuns(run: WorkflowRun): string[] {
  const runNamesIn = (steps: readonly Pick<StepStatus, "phase" | "runName" | "steps">[]): string[] =>
    steps.flatMap(({ phase, runName, steps: inner = [] }) =>
      hasEnded(phase) ? [] : [...(runName === undefined ? [] : [runName]), ...runNamesIn(inner)],
    );
  return jobsOf(run).flatMap(([, job]) => (hasEnded(job.phase) ? [] : runNamesIn(job.steps ?? [])));
}

/** Returns the names of the workspaces that jobs may still need, even if only for cleanup. */
export function namedWorkspaces(run: WorkflowRun, now = Number.POSITIVE_INFINITY): string[] {
  return jobsOf(run).flatMap(([id, job]) => {
    if (job.phase === "Suspended" && job.savedFiles !== undefined) return [];

    const needs = job.steps !== undefined && ["Queued", "Running", "Suspended", "Stopping"].includes(job.phase);
    return needs && workspaceDueTime(job) <= now ? [workspaceNameOf(run, id, job)] : [];
  });
}

/** Returns the names of the child WorkflowRuns of unfinished jobs. */
export function namedChildren(run: WorkflowRun): string[] {
  return jobsOf(run).flatMap(([, job]) => (hasEnded(job.phase) ? [] : (calledRunName(job) ?? [])));
}

/** Returns the names of the child Batches of unfinished jobs. */
export function namedBatches(run: WorkflowRun): string[] {
  return jobsOf(run).flatMap(([, { phase, batchName }]) =>
    hasEnded(phase) || batchName === undefined ? [] : [batchName],
  );
}

const jobsOf = (run: WorkflowRun): [string, JobStatus][] => Object.entries(run.status?.jobs ?? {});
