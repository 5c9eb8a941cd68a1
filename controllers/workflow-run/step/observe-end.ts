import type { StepsFinished } from "#machines/work/chain.ts";
import type { StoppingParent } from "#machines/work/cleanup.ts";
import { isActive, sumOfSteps } from "#machines/work/derive.ts";
import type { Template } from "#workflows/expressions/compile.ts";
import { outputsFit, outputsTooLarge } from "#workflows/runs/status-budget.ts";
import { evaluateOutputs, knownOutputs } from "#workflows/values/outputs.ts";
import { budgetOf, type JobContext } from "../job/context.ts";
import { type ExpressionScope, outerValues } from "./scope.ts";

/** A job or an Action, as a sequence of steps. */
export interface Sequence {
  readonly scope: ExpressionScope;
  /** The declared outputs. */
  readonly outputs: ReadonlyMap<string, Template>;
  /** Whether its failure is tolerated. */
  readonly continued: () => { readonly continued?: boolean };
}

/** Returns what to record after an unsuccessful end, with the outputs that have a value and fit into the status. */
export function partialResult(context: JobContext, { scope, outputs: declared, continued }: Sequence) {
  // The statechart skips the waiting steps in the same transition that records these outputs.
  const values = outerValues({ ...scope, skipsWaiting: true });
  const outputs = values.ok ? knownOutputs(declared, values.values) : {};
  const hasOutputs = Object.keys(outputs).length > 0 && outputsFit(budgetOf(context), outputs);
  return { ...(hasOutputs && { outputs }), ...continued(), now: context.now };
}

/** Evaluates the outputs of a sequence whose steps have all finished. They are required only if no step has failed. */
export function observeFinished(context: JobContext, sequence: Sequence): StepsFinished | undefined {
  const sum = sumOfSteps(sequence.scope.steps);
  if (sum === "Open") return undefined;
  if (sum === "Failed") return partialResult(context, sequence);

  const values = outerValues(sequence.scope);
  const result = values.ok
    ? evaluateOutputs(sequence.outputs, values.values)
    : { ...values, reason: "ExpressionFailed" as const };
  if (result.ok && outputsFit(budgetOf(context), result.outputs)) return { outputs: result.outputs, now: context.now };

  const { reason, message } = result.ok ? outputsTooLarge : result;
  return { reason, message, ...partialResult(context, sequence) };
}

/** Reports that no step of a stopping sequence is active. */
export function observeEnded(context: JobContext, sequence: Sequence, stopping: readonly StoppingParent[]) {
  return sequence.scope.steps.some(isActive) ? undefined : { stopping, ...partialResult(context, sequence) };
}
