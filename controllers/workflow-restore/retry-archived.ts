import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { AppliedAction, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { hasLostJobs } from "#archive/record.ts";
import { applyActions, recordActions } from "#controllers/workflow-run/actions/apply.ts";
import { withHistory } from "#machines/lib/history.ts";
import { restoreWorkflowRun, workflowRunStatus } from "#machines/workflow-run/machine.ts";
import type { WorkflowPlan } from "#workflows/plan.ts";

/** Returns the status with which a recreated run continues the statechart of an archived run. */
export function inheritedStatus({ metadata: { uid }, status }: WorkflowRun): WorkflowRunStatus {
  const { appliedActions: _, ...rest } = workflowRunStatus(restoreWorkflowRun(status));
  return { ...rest, restoredFrom: { uid, originalUid: rest.restoredFrom?.originalUid ?? uid } };
}

/** Applies a Retry or a Skip to an archived run in memory, with the same rules as for a run in the cluster. */
export function retryArchived(
  action: WorkflowAction,
  archived: WorkflowRun,
  plan: WorkflowPlan | undefined,
  now: number,
  calledRuns: readonly WorkflowRun[] = [],
): { readonly rejection: AppliedAction | undefined; readonly status: WorkflowRunStatus } {
  const run = { ...archived, status: inheritedStatus(archived) };
  const applied = applyActions(restoreWorkflowRun(run.status), [action], {
    run,
    // A summary of the jobs does not show which of them must run again.
    ...(plan && !hasLostJobs(archived) && { plan }),
    calledRuns,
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
