import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { Observers } from "#machines/lib/observe.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { restoreWorkflowAction, workflowActionMachine } from "#machines/workflow-action/machine.ts";

export interface ObservedTarget {
  readonly action: WorkflowAction;
  /** The run with the name that the action specifies. */
  readonly run: WorkflowRun | undefined;
  readonly hasArchive?: boolean;
  readonly now: number;
}

export const targetObservers: Observers<typeof workflowActionMachine, ObservedTarget> = {
  TARGET_SEEN({ action: { spec, status }, run, hasArchive = false, now }) {
    const { name } = spec.workflowRef;
    const boundUid = status?.resultingWorkflow?.uid ?? status?.targetUID;
    const wantedUid = boundUid ?? spec.workflowRef.uid ?? "";
    const { uid, deletionTimestamp } = run?.metadata ?? {};
    const isBound = boundUid !== undefined;
    return { name, wantedUid, uid, deletionTimestamp, verb: spec.action, hasArchive, isBound, now };
  },
};

const pending = restoreWorkflowAction(undefined);

/** Whether this run is not the action's target, and the statechart would look for the target in an archive. */
export function needsArchive(action: WorkflowAction, run: WorkflowRun | undefined): boolean {
  const observed = { action, run, hasArchive: true, now: 0 };
  return !isTarget(action, run) && nextEvent(workflowActionMachine, pending, targetObservers, observed) === undefined;
}

/** Whether the statechart accepts this run as the action's target. */
export function isTarget(action: WorkflowAction, run: WorkflowRun | undefined): boolean {
  return nextEvent(workflowActionMachine, pending, targetObservers, { action, run, now: 0 }) === undefined;
}
