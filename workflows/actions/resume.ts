import { step } from "#machines/lib/settle.ts";
import { findDenial } from "#machines/workflow-action/approval-rules.ts";
import { type WorkflowRunSnapshot, workflowRunMachine } from "#machines/workflow-run/machine.ts";
import { gateValues, valuesByName } from "../gates/outputs.ts";
import { approvalRequestOf, sendToGates } from "./gates.ts";
import type { ActionContext, Applied } from "./request.ts";

/**
 * Resume: continues the run and opens the gates that the user may approve. With a selector, only the matching gates
 * open, and a suspended run stays suspended.
 */
export function resume(request: ActionContext): Applied {
  const { run, selector, matching, approval, approvable: gates, heldBy, now } = request;
  const opened = gates.length === 0 ? request.snapshot : openGates(request);
  const resumed = selector === "" ? step(workflowRunMachine, opened, { type: "RESUME", now }) : undefined;
  const { snapshot, taken } = resumed?.changed ? resumed : { snapshot: opened, taken: [] };
  const result = resumed?.changed
    ? `WorkflowRun ${run.metadata.name} ${describeResume(snapshot, heldBy)}`
    : `resumed ${gates.map(({ node }) => node.name).join(", ")}`;
  const denial = findDenial({ ...approval, requests: matching.map(approvalRequestOf) });
  return { snapshot, taken, gates, message: denial === undefined ? result : `${result}; ${denial}` };
}

function describeResume({ value }: WorkflowRunSnapshot, heldBy: string | undefined): string {
  if (value === "Stopping") return "is no longer suspended, but is still stopping";
  return heldBy === undefined ? "was resumed" : `will continue when WorkflowRun ${heldBy} is also resumed`;
}

function openGates({ action, snapshot, approvable, supplied, now }: ActionContext): WorkflowRunSnapshot {
  const user = action.spec.requester?.username;
  const events = approvable.map((gate) => {
    const outputs = valuesByName(gateValues(gate.work.outputs, supplied));
    return { gate, event: { type: "RESUME", outputs, ...(user && { user }), now } as const };
  });
  return sendToGates(snapshot, events);
}
