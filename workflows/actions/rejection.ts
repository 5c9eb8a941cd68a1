import type { AppliedAction } from "#api/kinds/workflow-run.ts";
import { nextEvent, type Observers } from "#machines/lib/observe.ts";
import { step } from "#machines/lib/settle.ts";
import { restoreWorkflowAction, workflowActionMachine } from "#machines/workflow-action/machine.ts";
import { timestamp } from "#util/time.ts";

/** The result of a WorkflowAction. */
export type ActionResult = Omit<AppliedAction, "uid" | "name" | "action">;

const pending = restoreWorkflowAction(undefined);

/** Returns the result with which the statechart rejects a pending action, or undefined if the action can be applied. */
export function findRejection<ObservedState>(
  observers: Observers<typeof workflowActionMachine, ObservedState>,
  observed: ObservedState,
): ActionResult | undefined {
  const event = nextEvent(workflowActionMachine, pending, observers, observed);
  if (event === undefined) return undefined;

  const { value, context } = step(workflowActionMachine, pending, event).snapshot;
  if (value !== "Failed") return undefined;

  const { reason, message = "", causes } = context.status;
  return { at: timestamp(event.now), outcome: value, ...(reason && { reason }), message, ...(causes && { causes }) };
}
