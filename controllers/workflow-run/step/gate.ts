import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { settle } from "#machines/lib/settle.ts";
import { restoreStepGate, stepGateMachine, stepGateStatus } from "#machines/step-gate/machine.ts";
import type { GateWork, StepPlan } from "#workflows/plan.ts";
import type { AdvancedStep, Chain, StepReconciler } from "./context.ts";
import { stepGateObservers } from "./observe-gate.ts";
import type { StepListContext } from "./scope.ts";

/** Advances a gate, which waits for a Resume or for its duration to pass. */
export const gateReconciler: StepReconciler<GateWork> = { advance: advanceGate };

function advanceGate(
  chain: Chain,
  stepList: StepListContext,
  plan: StepPlan & { readonly work: GateWork },
  old: StepStatus,
): AdvancedStep {
  const settled = settle({
    machine: stepGateMachine,
    snapshot: restoreStepGate(old),
    observe: (snapshot) =>
      nextEvent(stepGateMachine, snapshot, stepGateObservers, { chain, stepList, plan, work: plan.work }),
  });
  return { status: settled.changed ? stepGateStatus(settled.snapshot) : old, effects: [], artifacts: [] };
}
