/**
 * Wraps GitHub expressions as the templates and conditions of a plan, so that the controller handles both dialects
 * alike.
 */
import type { Expr } from "@actions/expressions";
import type { Condition, Expression, Template } from "#workflows/expressions/compile.ts";
import { isTruthy } from "#workflows/expressions/evaluate.ts";
import type { Span } from "#workflows/expressions/template.ts";
import { callsStatusFunction } from "#workflows/expressions/usage.ts";
import type { Flag } from "#workflows/plan.ts";
import type { Scalar } from "#workflows/step-runner/protocol.ts";
import { conditionSource, type EvaluationScope, evaluateTree, parseSource, spansOf } from "../expression.ts";

const isTrue = (tree: Expr, scope: EvaluationScope): boolean => isTruthy(evaluateTree(tree, scope));

function expressionAt(span: Span, test = isTrue): Expression {
  const tree = parseSource(span.source);
  const evaluator: Expression["evaluator"] = {
    text: (contexts) => evaluateTree(tree, { contexts }).coerceString(),
    holds: (contexts, progress) => test(tree, { contexts, ...(progress && { progress }) }),
  };
  return { ...span, tree, references: new Map(), evaluator };
}

export function templateOf(value: Scalar): Template {
  const text = String(value ?? "");
  return { text, expressions: spansOf(text).map((span) => expressionAt(span)) };
}

export function conditionOf(value: Scalar, test = isTrue): Condition {
  const source = conditionSource(value);
  const expression = expressionAt({ start: 0, end: source.length, source, sourceStart: 0 }, test);
  return { text: source, expression, asksStatus: callsStatusFunction(expression.tree) };
}

/** Compiles a boolean field. The value of `vars.NAME` or of an output is a string, so `'true'` counts as true. */
export function flagOf(value: Scalar | undefined): Flag {
  if (typeof value !== "string") return value === true;

  const source = conditionSource(value);
  return conditionOf(`(${source}) == true || (${source}) == 'true'`);
}
