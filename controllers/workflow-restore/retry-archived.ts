import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { AppliedAction, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { hasLostJobs } from "#archive/record.ts";
import { withHistory } from "#machines/lib/history.ts";
import { restoreWorkflowRun, workflowRunStatus } from "#machines/workflow-run/machine.ts";
import { applyActions, recordActions } from "#workflows/actions/apply.ts";
import type { EarlierWork } from "#workflows/actions/attempt.ts";
import { asRecreated } from "#workflows/actions/recreated-run.ts";
import type { WorkflowPlan } from "#workflows/plan.ts";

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
