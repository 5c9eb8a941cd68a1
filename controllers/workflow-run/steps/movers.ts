import type { StepPlan } from "#workflows/plan.ts";
import { actionMover } from "./action.ts";
import type { StepMover } from "./chain.ts";
import { gateMover } from "./gate.ts";
import { scriptMover } from "./script.ts";

type Work = StepPlan["work"];

const movers: { readonly [Kind in Work["kind"]]: StepMover<Extract<Work, { kind: Kind }>> } = {
  run: scriptMover,
  github: scriptMover,
  builtIn: scriptMover,
  gate: gateMover,
  action: actionMover,
};

/**
 * Returns the statechart, observer and effects for the step's kind. workflows/steps/kinds.ts defines how each kind is
 * compiled.
 */
export function moverOf({ work }: StepPlan): StepMover<Work> {
  return movers[work.kind] as StepMover<Work>;
}
