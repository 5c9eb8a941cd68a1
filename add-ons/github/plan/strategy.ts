import { isObject } from "#util/json.ts";
import type { ContextValues } from "#workflows/expressions/evaluate.ts";
import type { JobForm } from "#workflows/plain/github-forms.ts";
import type { JobPlan, StrategyPlan } from "#workflows/plan.ts";
import { evaluateJson, wholeExpression } from "../expression.ts";
import { evaluateEarly } from "./early.ts";

/** Returns a key of the job's strategy, which can be an expression as a whole. */
function strategyKey({ strategy }: JobForm, key: "matrix" | "fail-fast" | "max-parallel"): unknown {
  return typeof strategy === "string" ? `\${{ (${wholeExpression(strategy) ?? "null"})['${key}'] }}` : strategy?.[key];
}

/** The matrix of a GitHub job is always evaluated when the job is due. */
export function strategyOf(form: JobForm): { strategy?: StrategyPlan } {
  const matrix = strategyKey(form, "matrix");
  if (matrix === undefined || (isObject(matrix) && Object.keys(matrix).length === 0)) return {};

  const value = inOrder(matrix, form.matrixKeys);
  const evaluate = (contexts: ContextValues) => evaluateJson(value, { contexts });
  return { strategy: { matrix: { kind: "dialect", value, evaluate }, failFast: true } };
}

function inOrder(matrix: unknown, keys: readonly string[] = []): unknown {
  if (!isObject(matrix)) return matrix;
  return Object.fromEntries(Object.entries(matrix).toSorted(([a], [b]) => keys.indexOf(a) - keys.indexOf(b)));
}

/** Returns `fail-fast` and `max-parallel` of a job. */
export function limitsOf({ github = {} }: JobPlan, contexts: ContextValues): Omit<StrategyPlan, "matrix"> {
  const maxParallel = Math.floor(Number(evaluateEarly(strategyKey(github, "max-parallel"), { contexts })));
  const failFast = String(evaluateEarly(strategyKey(github, "fail-fast"), { contexts })) !== "false";
  return { failFast, ...(maxParallel >= 1 && { maxParallel }) };
}

/** Returns the job's timeout in milliseconds. */
export function timeoutOf({ github }: JobPlan, contexts: () => ContextValues): number | undefined {
  const written = github?.["timeout-minutes"];
  if (written === undefined) return undefined;

  const minutes = Number(evaluateEarly(written, { contexts: contexts() }));
  return minutes > 0 ? Math.round(minutes * 60_000) : undefined;
}
