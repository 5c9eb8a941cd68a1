import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import { step } from "#machines/lib/settle.ts";
import type { StepGateEvent } from "#machines/step-gate.ts";
import { type WorkflowRunSnapshot, workflowRunMachine } from "#machines/workflow-run.ts";
import { gateOutputs } from "#workflows/gate-outputs.ts";
import { bytesOf } from "../budget.ts";
import { type ActiveGate, activeGates, choose, sendToGates } from "./gates.ts";
import { type ApplyContext, refuse, type Verdict } from "./verdict.ts";

/**
 * Resume: continues the run and opens its gates. With a selector, only the matching gates open, and a suspended run
 * stays suspended.
 */
export function resume(action: WorkflowAction, context: ApplyContext): Verdict {
  const { run, plan, snapshot: before, heldBy, now } = context;
  const { nodeFieldSelector = "", outputParameters } = action.spec.resume ?? {};
  const { name } = run.metadata;
  const gates = plan === undefined ? [] : activeGates(before, plan);
  if (nodeFieldSelector !== "") {
    const chosen = choose(gates, nodeFieldSelector, "NothingToResume");
    if (!chosen.ok) return gates.length > 0 ? chosen.verdict : withHint(chosen.verdict, context);
    return open(chosen.gates, outputParameters, context) ?? unreachable();
  }
  const opened = open(gates, undefined, context);
  if (opened?.outcome === "Failed") return opened;
  const { snapshot, changed, taken } = step(workflowRunMachine, opened?.snapshot ?? before, { type: "RESUME", now });
  if (changed)
    return {
      outcome: "Succeeded",
      snapshot,
      taken,
      message: `WorkflowRun ${name} ${describeResume(snapshot, heldBy)}`,
    };
  if (opened !== undefined) return opened;
  const where = before.value === "Pending" || before.value === "Stopping" ? before.value : "running";
  const why = `WorkflowRun ${name} is not suspended and has no waiting gate; it is ${where}`;
  return withHint(refuse("NothingToResume", why), context);
}

function describeResume({ value }: WorkflowRunSnapshot, heldBy: string | undefined): string {
  if (value === "Stopping") return "is no longer suspended, but is still stopping";
  return heldBy === undefined ? "was resumed" : `will continue when WorkflowRun ${heldBy} is also resumed`;
}

/** The maximum number of runs that a message names. */
const namesAtMost = 5;

/**
 * Adds a hint about other runs that can be resumed. A Resume applies to one run, and does not affect child runs that were
 * suspended separately.
 */
function withHint(verdict: Verdict, { heldBy, waitingBelow, snapshot }: ApplyContext): Verdict {
  if (verdict.outcome !== "Failed" || verdict.reason !== "NothingToResume") return verdict;
  const withAdvice = (hint: string): Verdict => ({ ...verdict, message: `${verdict.message}; ${hint}` });
  if (heldBy !== undefined && snapshot.value !== "Stopping") {
    return withAdvice(`it is waiting because WorkflowRun ${heldBy} is suspended, so resume that WorkflowRun instead`);
  }
  const below = waitingBelow();
  if (below.length === 0) return verdict;
  if (below.length === 1)
    return withAdvice(`its nested WorkflowRun ${below[0]} is waiting, so resume that WorkflowRun instead`);
  const more = below.length > namesAtMost ? ` and ${below.length - namesAtMost} more` : "";
  return withAdvice(
    `its nested WorkflowRuns ${below.slice(0, namesAtMost).join(", ")}${more} are waiting, so resume those instead`,
  );
}

/** Opens either all of the gates or none of them. Returns undefined if there are no gates. */
function open(
  gates: readonly ActiveGate[],
  supplied: Readonly<Record<string, string>> | undefined,
  { snapshot, reserveBytes, now }: ApplyContext,
): Verdict | undefined {
  if (gates.length === 0) return undefined;
  const events: { gate: ActiveGate; event: StepGateEvent }[] = [];
  for (const gate of gates) {
    const result = gateOutputs(gate.node.name, gate.work.outputs, supplied);
    if (!result.ok) return refuse("InvalidOutputParameters", result.message, result.causes);
    if (!reserveBytes(bytesOf(result.outputs))) {
      const message = `the outputs of gate ${gate.node.name} would exceed the size limit of the WorkflowRun's status`;
      return refuse("InvalidOutputParameters", message);
    }
    events.push({ gate, event: { type: "RESUME", outputs: result.outputs, now } });
  }
  const names = gates.map(({ node }) => node.name).join(", ");
  return { outcome: "Succeeded", snapshot: sendToGates(snapshot, events), taken: [], message: `resumed ${names}` };
}

function unreachable(): never {
  throw new Error("a selector that matches chooses at least one gate");
}
