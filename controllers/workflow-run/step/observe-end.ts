/** Determines the combined result of a chain of steps, in a job or an Action (machines/work/chain.ts). */
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import type { StepsFinished } from "#machines/work/chain.ts";
import { hasStopped } from "#machines/work/chain.ts";
import type { StoppingParent } from "#machines/work/cleanup.ts";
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

/** Reports that no step of a stopping chain is active. Outputs reserve space in the status, so they are collected only once. */
export function observeEnded(steps: StepStatus[], stopping: readonly StoppingParent[], end: ChainEnd) {
  if (steps.some(isActive)) return undefined;
  return { stopping, ...(hasStopped({ steps }, { stopping }) && leftBehind(end)), now: end.now };
}
