import type { StepPlan } from "#workflows/plan.ts";
import { actionReconciler } from "./action.ts";
import type { StepReconciler } from "./context.ts";
import { gateReconciler } from "./gate.ts";
import { scriptReconciler } from "./script.ts";

type Work = StepPlan["work"];

const reconcilers: { readonly [Kind in Work["kind"]]: StepReconciler<Extract<Work, { kind: Kind }>> } = {
  run: scriptReconciler,
  github: scriptReconciler,
  builtIn: scriptReconciler,
  gate: gateReconciler,
  action: actionReconciler,
};

/**
 * Returns the statechart, observer and effects for the step's kind. workflows/steps/kinds.ts defines how each kind is
 * compiled.
 */
export function reconcilerOf({ work }: StepPlan): StepReconciler<Work> {
  return reconcilers[work.kind] as StepReconciler<Work>;
}
