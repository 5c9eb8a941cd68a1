/** Wraps GitHub expressions as the templates and conditions of a plan, so that the controller handles both dialects alike. */
import type { Condition, Expression, Template } from "../../expressions/compile.ts";
import type { Span } from "../../expressions/template.ts";
import type { Flag } from "../../plan.ts";
import type { Scalar } from "../contract.ts";
import { asksStatus, conditionSource, parseSource, spansOf } from "../expression.ts";

const expressionAt = (span: Span, dialect: Expression["dialect"] = "github"): Expression => ({
  ...span,
  tree: parseSource(span.source),
  references: new Map(),
  dialect,
});

export function templateOf(value: Scalar): Template {
  const text = String(value ?? "");
  return { text, expressions: spansOf(text).map((span) => expressionAt(span)) };
}

export function conditionOf(value: Scalar, dialect?: Expression["dialect"]): Condition {
  const source = conditionSource(value);
  const expression = expressionAt({ start: 0, end: source.length, source, sourceStart: 0 }, dialect);
  return { text: source, expression, asksStatus: asksStatus(expression.tree) };
}

/** Compiles a boolean field. The value of `vars.NAME` or of an output is a string, so `'true'` counts as true. */
export function flagOf(value: Scalar | undefined): Flag {
  if (typeof value !== "string") return value === true;
  const source = conditionSource(value);
  return conditionOf(`(${source}) == true || (${source}) == 'true'`);
}
