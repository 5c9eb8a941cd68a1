/** Determines which values are written in a workflow file. The step runner pastes only those values into scripts. */

import type { Expr } from "@actions/expressions";
import { Binary, FunctionCall, Grouping, Literal, Logical, Unary } from "@actions/expressions/ast";
import { isObject } from "#util/json.ts";
import { isOr } from "#workflows/expressions/resolve.ts";
import { constantPath } from "#workflows/expressions/usage.ts";
import type { JobPlan } from "#workflows/plan.ts";
import type { StepRequest } from "#workflows/step-runner/protocol.ts";
import { expressionsIn } from "../expression.ts";

type LiteralValues = StepRequest["literal"];

/** Returns whether every result that a value can have consists of text from a workflow file. */
export const isWritten = (value: unknown, written: LiteralValues): boolean =>
  expressionsIn(value).every((tree) => yieldsWritten(tree, written));

function yieldsWritten(tree: Expr, written: LiteralValues): boolean {
  const allWritten = (trees: readonly Expr[]) => trees.every((tree) => yieldsWritten(tree, written));
  if (tree instanceof Literal || tree instanceof Binary || tree instanceof Unary) return true;
  if (tree instanceof Grouping) return allWritten([tree.group]);
  // The other operands of && are only the result when they are empty, false or 0.
  if (tree instanceof Logical) return allWritten(isOr(tree) ? tree.args : tree.args.slice(-1));
  if (tree instanceof FunctionCall)
    return /^(contains|startswith|endswith)$/i.test(tree.functionName.lexeme) || allWritten(tree.args);

  const [context, name] = constantPath(tree) ?? [];
  return (context === "inputs" || context === "matrix") && written[context].some((key) => key.toLowerCase() === name);
}

/** Returns the members of `matrix` and `inputs` whose values are written in a workflow file. */
export function writtenValues({ strategy }: JobPlan, instance: unknown, inputs: readonly string[]): LiteralValues {
  const matrix = strategy?.matrix.kind === "dialect" ? strategy.matrix.value : undefined;
  const known = { inputs, matrix: [] };
  const keys = Object.keys(isObject(instance) ? instance : {});
  if (!isObject(matrix)) return { inputs, matrix: isWritten(matrix, known) ? keys : [] };

  const { include = [], exclude: _, ...axes } = matrix;
  // A row that is an expression, or that has an expression as a key, can set any key.
  const sourcesIn = (row: unknown, key: string): unknown =>
    isObject(row) ? Object.entries(row).filter(([name]) => name.includes("${{") || name.toLowerCase() === key) : row;
  const rows = [axes, ...(Array.isArray(include) ? include : [include])];
  return {
    inputs,
    matrix: keys.filter((key) => rows.every((row) => isWritten(sourcesIn(row, key.toLowerCase()), known))),
  };
}
