import { describeCreator } from "#api/workflows/action-creator.ts";
import { step } from "#machines/lib/settle.ts";
import { workflowRunMachine } from "#machines/workflow-run/machine.ts";
import { sendToGates } from "./gates.ts";
import type { ActionContext, Applied } from "./request.ts";

const pastTense = { Stop: "stopped", Terminate: "terminated" } as const;

/** Stop and Terminate: end the run. With a selector, Stop fails the matching gates instead. */
export function stop(request: ActionContext): Applied {
  if (request.selector !== "") return stopGates(request);

  const { action, snapshot: before, now } = request;
  const message = action.spec.stop?.message;
  const verb = action.spec.action === "Terminate" ? "Terminate" : "Stop";
  const type = verb === "Terminate" ? "TERMINATE" : "STOP";
  const actor = describeCreator(action) || `WorkflowAction ${action.metadata.name}`;
  const explanation = `${pastTense[verb]} by ${actor}${message ? `: ${message}` : ""}`;
  const outputs = type === "TERMINATE" && request.outputsSoFar?.(before.context.status);
  const { snapshot, changed, taken } = step(workflowRunMachine, before, {
    type,
    message: explanation,
    ...outputs,
    now,
  });
  const { name } = request.run.metadata;
  if (changed) return { snapshot, taken, message: `WorkflowRun ${name} is ${pastTense[verb]}` };

  const { shutdown = verb } = snapshot.context.status;
  return { snapshot, taken, message: `WorkflowRun ${name} was already ${pastTense[shutdown]}` };
}

/** Fails the gates that a selector matches. The run continues under the usual failure rules. */
function stopGates({ action, matching, snapshot, now }: ActionContext): Applied {
  const user = describeCreator(action);
  const explanation =
    action.spec.stop?.message ?? (user ? "no reason was given" : `stopped by WorkflowAction ${action.metadata.name}`);
  const events = matching.map((gate) => {
    return {
      gate,
      event: { type: "FAIL", reason: "GateStopped", message: explanation, ...(user && { user }), now } as const,
    };
  });
  const names = matching.map(({ node }) => node.name).join(", ");
  return { snapshot: sendToGates(snapshot, events), taken: [], gates: matching, message: `stopped ${names}` };
}
