import type { JobSpec } from "#api/kinds/job.ts";
import { invalid, required } from "#api/validation/rule.ts";
import { hasFirstRules } from "#api/workflows/rules-version.ts";
import { isObject } from "#util/json.ts";
import type { Scope } from "../expressions/scopes.ts";
import { compileValue } from "../expressions/value.ts";
import { entryProblem } from "../matrix/entries.ts";
import { expandMatrix } from "../matrix/matrix.ts";
import { withSortedKeys } from "../matrix/order.ts";
import type { CompileOptions, MatrixPlan, StrategyPlan } from "../plan.ts";
import { type FieldError, under } from "./field-error.ts";
import { membersOf } from "./written-values.ts";

export interface StrategyResult {
  /** Absent if there are errors. */
  readonly strategy?: StrategyPlan;
  /** Keys of the `matrix` context, or undefined if they are known only at run time. */
  readonly keys: readonly string[] | undefined;
  readonly errors: readonly FieldError[];
}

/** Compiles the strategy of a job. A matrix without expressions is expanded here. */
export function compileStrategy(
  job: string,
  spec: NonNullable<JobSpec["strategy"]>,
  scope: Scope,
  options: Pick<CompileOptions, "path" | "rulesVersion">,
): StrategyResult {
  const at = under(options.path, "matrix");
  if (spec.matrix === undefined) {
    const advice = "Add a matrix, or remove strategy.";
    return { keys: undefined, errors: [required(at, "a strategy must have a matrix", advice)] };
  }

  const isOldRun = hasFirstRules(options);
  const { value, errors } = compileValue(isOldRun ? spec.matrix : withSortedKeys(spec.matrix), scope, at);
  const keys = matrixKeys(spec.matrix);
  if (errors.length > 0) return { keys, errors };

  const problem = isOldRun ? undefined : entryProblem(spec.matrix);
  if (problem) return { keys, errors: [invalid(under(at, ...problem.path), problem.message, problem.advice)] };

  const { "max-parallel": maxParallel, "allow-empty": allowEmpty = false } = spec;
  const rest = { ...(maxParallel === undefined ? {} : { maxParallel }), failFast: spec["fail-fast"] ?? true };
  if (value.kind !== "constant") {
    const matrix: MatrixPlan = { kind: "dynamic", value, allowEmpty, ...(isOldRun && { hasFirstRules: true }) };
    return { strategy: { matrix, ...rest }, keys, errors: [] };
  }

  const expanded = expandMatrix(job, value.value, { allowEmpty });
  if (!expanded.ok) return { keys, errors: [invalid(under(at, ...expanded.path), expanded.message, expanded.advice)] };

  const matrix: MatrixPlan = { kind: "static", instances: expanded.instances };
  return { strategy: { matrix, ...rest }, keys, errors: [] };
}

/** Returns the keys for which a matrix has a Boolean that is written literally. */
export function booleanKeys(matrix: unknown): string[] {
  if (!isObject(matrix)) return [];

  const { include, exclude: _, ...axes } = matrix;
  const listed = Object.entries(axes).flatMap(([key, values]) => [values].flat().map((value) => [key, value] as const));
  const included = [include].flat().flatMap(membersOf);
  return [...listed, ...included].flatMap(([key, value]) => (typeof value === "boolean" ? key : []));
}

/** Returns the keys that a matrix gives its instances, if they are written literally. */
export function matrixKeys(matrix: unknown): readonly string[] | undefined {
  if (typeof matrix !== "object" || matrix === null) return undefined;

  const { include, exclude: _, ...axes } = matrix as Record<string, unknown>;
  if (include !== undefined && !Array.isArray(include)) return undefined;

  const rows: unknown[] = include ?? [];
  if (rows.some((row) => typeof row !== "object" || row === null)) return undefined;
  return [...new Set([...Object.keys(axes), ...rows.flatMap((row) => Object.keys(row as object))])];
}
