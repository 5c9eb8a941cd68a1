import type { JobPlan, StepPlan, WorkflowPlan } from "../plan.ts";
import { stringsIn } from "./embedded-values.ts";

/**
 * Returns the strings that the author wrote for a step in a matrix, `env`, `with`, or the declaration of an input.
 *
 * @param steps the step, and the step that uses its Action, if any
 */
export function literalValues(plan: WorkflowPlan, job: JobPlan, steps: readonly StepPlan[]): string[] {
  const actions = steps.flatMap(({ work }) => (work.kind === "action" ? [work] : []));
  const maps = [plan.env, job.env, ...steps.map(({ env }) => env), ...actions.map((action) => action.with)];
  const templates = maps.flatMap((map) => [...map.values()]);
  const inputs = [plan, ...actions.map((action) => action.plan)].flatMap((each) => [...each.inputs.values()]);
  const matrix = job.strategy?.matrix;
  return stringsIn([
    templates.filter(({ expressions }) => expressions.length === 0).map(({ text }) => text),
    inputs.map((input) => [input.default, input.options]),
    matrix?.kind === "static" ? matrix.instances.map(({ values }) => values) : [],
  ]);
}
