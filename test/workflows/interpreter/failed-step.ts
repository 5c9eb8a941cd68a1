/** Follows "Retry from the failed step" in docs/reference/workflow-rules.md. */
import type { StepSpec } from "#api/kinds/job.ts";
import type { Program } from "../generator/program.ts";
import { hasStatusFunction } from "./expressions.ts";
import { isUnfinished, type Result, required } from "./state.ts";

export const anyStepRan = (steps: Result["steps"] = {}): boolean =>
  Object.values(steps).some((step) => step.phase !== "Skipped" || anyStepRan(step.steps));

/** Returns the results before the failed step, and whether no cleanup can have happened since. */
export function stepsToKeep(
  program: Program,
  specs: readonly StepSpec[],
  { steps: results = {}, hasEndedEarly, phase }: Result,
): { steps: Record<string, Result>; isIntact: boolean } {
  const steps: Record<string, Result> = {};
  const wasStopped = hasEndedEarly || phase === "Skipped";
  let isIntact = true;
  let isPastFailure = false;
  for (const spec of specs) {
    const id = required(spec.id);
    const result = results[id] ?? { phase: "Skipped", isInterrupted: true };
    if (isPastFailure) isIntact &&= result.phase === "Skipped";
    else if (isUnfinished(result)) {
      isPastFailure = true;
      const inner = stepsToKeep(program, program.actions[spec.uses ?? ""]?.steps ?? [], result);
      steps[id] = { phase: "Skipped", isInterrupted: true, steps: inner.steps };
      isIntact &&= inner.isIntact;
    } else {
      steps[id] = result;
      isIntact = !(wasStopped && hasStatusFunction(spec.if));
    }
  }
  return { steps, isIntact };
}
