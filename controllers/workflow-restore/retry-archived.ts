import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { AppliedAction, JobStatus, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { hasLostJobs } from "#archive/record.ts";
import { applyActions, recordActions } from "#controllers/workflow-run/actions/apply.ts";
import type { EarlierWork } from "#controllers/workflow-run/run/context.ts";
import { withHistory } from "#machines/lib/history.ts";
import { restoreWorkflowRun, workflowRunStatus } from "#machines/workflow-run/machine.ts";
import type { WorkflowPlan } from "#workflows/plan.ts";

/** Returns the status with which a recreated run continues the statechart of an archived run. */
export function inheritedStatus({ metadata: { uid }, status }: WorkflowRun): WorkflowRunStatus {
  const { appliedActions: _, ...rest } = workflowRunStatus(restoreWorkflowRun(status));
  return {
    ...rest,
    ...(rest.jobs && { jobs: withoutSavedFiles(rest.jobs) }),
    restoredFrom: { uid, originalUid: rest.restoredFrom?.originalUid ?? uid },
  };
}

/** The store keeps a job's saved files only while its run is in the cluster, so a Retry must not rely on them. */
const withoutSavedFiles = (jobs: Readonly<Record<string, JobStatus>>): Record<string, JobStatus> =>
  Object.fromEntries(Object.entries(jobs).map(([id, { savedFiles: _, ...job }]) => [id, job]));

/** Returns an archived run as a Retry or a Skip would find it after its recreation. */
export const asRecreated = (archived: WorkflowRun) => ({ ...archived, status: inheritedStatus(archived) });

/** Applies a Retry or a Skip to an archived run in memory, with the same rules as for a run in the cluster. */
export function retryArchived(
  action: WorkflowAction,
  archived: WorkflowRun,
  plan: WorkflowPlan | undefined,
  now: number,
  { calledRuns = [], changedTemplates = [], continuation }: EarlierWork,
): { readonly rejection: AppliedAction | undefined; readonly status: WorkflowRunStatus } {
  const run = asRecreated(archived);
  const applied = applyActions(restoreWorkflowRun(run.status), [action], {
    run,
    // A summary of the jobs does not show which of them must run again.
    ...(plan && !hasLostJobs(archived) && { plan }),
    calledRuns: calledRuns.map(asRecreated),
    changedTemplates,
    continuation,
    now,
  });
  return {
    rejection: applied.results.find(({ outcome }) => outcome === "Failed"),
    status: withHistory(
      "WorkflowRun",
      run,
      workflowRunStatus(recordActions(applied.snapshot, applied)),
      applied.taken,
      now,
    ),
  };
}
