import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { settle } from "#machines/lib/settle.ts";
import { restoreStepGate, stepGateMachine, stepGateStatus } from "#machines/step-gate.ts";
import type { GateWork, StepPlan } from "#workflows/plan.ts";
import { type AdvancedStep, type Chain, hasTurn, refusal, type StepReconciler } from "./chain.ts";
import type { StepListContext } from "./context.ts";
import { gateDeadline, observeGate, observeGateTurn } from "./observe-gate.ts";

/** Advances a gate, which waits for a Resume or for its duration to pass. */
export const gateReconciler: StepReconciler<GateWork> = {
  advance: advanceGate,
  deadline: (_, step) => gateDeadline(step),
};

function advanceGate(
  chain: Chain,
  stepList: StepListContext,
  plan: StepPlan & { readonly work: GateWork },
  old: StepStatus,
): AdvancedStep {
  const { context, course } = chain;
  const { work } = plan;
  const settled = settle({
    machine: stepGateMachine,
    snapshot: restoreStepGate(old),
    observe: (snapshot) => {
      const step = stepGateStatus(snapshot);
      if (step.phase === "Waiting") {
        return hasTurn(chain, stepList, plan)
          ? (refusal(chain, stepList, plan) ?? observeGateTurn(stepList, plan, work, context.now))
          : undefined;
      }
      if (step.phase !== "Suspended") return undefined;
      return observeGate(`${context.job.id}/${plan.name}`, step, work, course !== "continues", context.now);
    },
  });
  return { status: settled.changed ? stepGateStatus(settled.snapshot) : old, effects: [], artifacts: [] };
}
