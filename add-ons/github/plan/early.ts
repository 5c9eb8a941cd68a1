/** Evaluates the parts of a step that do not depend on the Pod, before the step has a Run. */
import type { Expr } from "@actions/expressions";
import { Grouping, Logical } from "@actions/expressions/ast";
import { truthy } from "@actions/expressions/result";
import { tryOrUndefined } from "#util/fallback.ts";
import { isOr } from "#workflows/expressions/resolve.ts";
import { usageOf } from "#workflows/expressions/usage.ts";
import type { Json } from "#workflows/step-runner/protocol.ts";
import { type EvaluationScope, evaluateJson, evaluateTree, expressionsIn } from "../expression.ts";

const controllerContexts = new Set(["inputs", "vars", "needs", "matrix", "strategy"]);

/** The members of `github` that the step runner adds. */
export const runnerMembers = /^(action(_\w+)?|env|event_path|output|path|state|step_summary|token|workspace)$/;

/** Returns whether the controller has the value at a path of the contexts. */
export const isEarlyPath = ([context = "", member]: readonly string[]): boolean =>
  context === "github" ? member !== undefined && !runnerMembers.test(member) : controllerContexts.has(context);

/** Returns whether the controller has every value that an expression reads. */
export function isKnownEarly(tree: Expr): boolean {
  const { paths, functions } = usageOf(tree);
  return paths.every(isEarlyPath) && !functions.includes("hashfiles");
}

/** Returns false only if a condition is false regardless of the state of the Pod. */
export function mayHold(tree: Expr, scope: EvaluationScope): boolean {
  if (tree instanceof Grouping) return mayHold(tree.group, scope);
  if (tree instanceof Logical) return tree.args[isOr(tree) ? "some" : "every"]((arg) => mayHold(arg, scope));
  // The step runner reports the error, if it reaches the expression.
  return !isKnownEarly(tree) || (tryOrUndefined(() => truthy(evaluateTree(tree, scope))) ?? true);
}

/** Evaluates a value of a step. Returns undefined if only the step runner can evaluate it. */
export function evaluateEarly(value: unknown, scope: EvaluationScope): Json | undefined {
  return expressionsIn(value).every(isKnownEarly) ? tryOrUndefined(() => evaluateJson(value, scope)) : undefined;
}
