import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { AppliedAction, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { hasLostJobs } from "#archive/record.ts";
import { drain } from "#controllers/workflow-run/actions/drain.ts";
import { Budget } from "#controllers/workflow-run/status/budget.ts";
import { withHistory } from "#machines/lib/history.ts";
import { step } from "#machines/lib/settle.ts";
import { restoreWorkflowRun, workflowRunMachine, workflowRunStatus } from "#machines/workflow-run/machine.ts";
import type { WorkflowPlan } from "#workflows/plan.ts";

/** Returns the status with which a recreated run continues the statechart of an archived run. */
export function inheritedStatus({ metadata: { uid }, status }: WorkflowRun): WorkflowRunStatus {
  const { appliedActions: _, ...rest } = workflowRunStatus(restoreWorkflowRun(status));
  return { ...rest, restoredFrom: { uid, originalUid: rest.restoredFrom?.originalUid ?? uid } };
}

/** Applies a Retry to an archived run in memory, with the same rules as for a run in the cluster. */
export function retryArchived(
  action: WorkflowAction,
  archived: WorkflowRun,
  plan: WorkflowPlan | undefined,
  now: number,
): { readonly rejection: AppliedAction | undefined; readonly status: WorkflowRunStatus } {
  const run = { ...archived, status: inheritedStatus(archived) };
  const { snapshot, taken, answers, history } = drain(restoreWorkflowRun(run.status), [action], {
    run,
    // A summary of the jobs does not show which of them must run again.
    ...(plan && !hasLostJobs(archived) && { plan }),
    isGraphUnavailable: false,
    waitingBelow: () => [],
    runUids: new Set(),
    outputsSoFar: () => ({}),
    budget: new Budget(run.status),
    now,
  });
  const recorded = step(workflowRunMachine, snapshot, { type: "RECORD_ACTIONS", records: answers, history }).snapshot;
  return {
    rejection: answers.find(({ outcome }) => outcome === "Failed"),
    status: withHistory("WorkflowRun", run, workflowRunStatus(recorded), taken, now),
  };
}
