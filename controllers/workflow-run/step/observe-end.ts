/** Determines the combined result of a chain of steps, in a job or an Action (machines/work/chain.ts). */
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import type { Course } from "#machines/step/start.ts";
import type { StepsFinished } from "#machines/work/chain.ts";
import { isActive, sumOfSteps } from "#machines/work/derive.ts";
import type { Template } from "#workflows/expressions/compile.ts";
import { evaluateOutputs, knownOutputs } from "#workflows/outputs.ts";
import { type Budget, outputsTooLarge } from "../status/budget.ts";
import { outerValues, type StepListContext } from "./scope.ts";

/** The inputs for ending a chain. */
export interface ChainEnd {
  /** The context of its steps. */
  readonly stepList: StepListContext;
  /** The declared outputs. */
  readonly outputs: ReadonlyMap<string, Template>;
  /** Whether its failure is tolerated. */
  readonly continued: () => { readonly continued?: boolean };
  readonly budget: Budget;
  readonly now: number;
}

/** Returns the outputs to record after an unsuccessful end: those that have a value and fit into the status. */
export function leftBehind({ stepList, outputs: declared, continued, budget, now }: ChainEnd) {
  const values = outerValues(stepList);
  const outputs = values.ok ? knownOutputs(declared, values.values) : {};
  return { ...(Object.keys(outputs).length > 0 && budget.takeOutputs(outputs) && { outputs }), ...continued(), now };
}

/** Evaluates the outputs of a chain whose steps have all finished. They are required only if no step has failed. */
export function observeFinished(steps: readonly StepStatus[], end: ChainEnd): StepsFinished | undefined {
  const sum = sumOfSteps(steps);
  if (sum === "Open") return undefined;
  if (sum === "Failed") return leftBehind(end);
  const { now } = end;
  const values = outerValues(end.stepList);
  const result = values.ok
    ? evaluateOutputs(end.outputs, values.values)
    : { ...values, reason: "ExpressionFailed" as const };
  if (result.ok && end.budget.takeOutputs(result.outputs)) return { outputs: result.outputs, now };
  const { reason, message } = result.ok ? outputsTooLarge : result;
  return { reason, message, ...leftBehind(end) };
}

/**
 * Whether a chain that has to end has finished. A cleanup step may still be waiting for a Runtime, or for the run to be resumed.
 */
export const hasStopped = (steps: readonly StepStatus[], course: Course): boolean =>
  !steps.some((step) => isActive(step) || (course === "cleans up" && step.phase === "Waiting"));
