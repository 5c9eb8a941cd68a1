import { tooLong } from "#api/validation/rule.ts";
import type { ContextValues } from "./expressions/evaluate.ts";
import { instancesOf, maxInstances } from "./matrix.ts";
import { type Compiled, type JobPlan, type MatrixPlan, stepsOf, type WorkflowPlan } from "./plan.ts";
import { stepKind } from "./steps/kinds.ts";

/** The maximum number of steps in one WorkflowRun. It allows the largest matrix of the longest job, and other jobs around it. */
export const maxRunSteps = 40_000;

/** The maximum number of steps that the status lists for a job, including the steps of its Actions. */
export function stepCount(job: JobPlan): number {
  return stepsOf(job).reduce((sum, { work }) => sum + 1 + stepKind(work).steps(work).length, 0);
}

/**
 * Reports a run that has too many steps. A matrix that cannot be evaluated yet counts as one instance.
 *
 * @param values the contexts that are known so far
 * @param knownSize returns the number of instances of a matrix that has already been decided
 */
export function stepLimitError(
  plan: WorkflowPlan,
  values: ContextValues = {},
  knownSize?: (job: string) => number | undefined,
): { readonly message: string; readonly advice: string } | undefined {
  const sum = (sizeOf: (id: string, matrix: MatrixPlan) => number) =>
    [...plan.jobs.values()].reduce(
      (total, job) => total + stepCount(job) * (job.strategy ? sizeOf(job.id, job.strategy.matrix) : 1),
      0,
    );
  if (sum(() => maxInstances) <= maxRunSteps) return undefined;
  const total = sum((id, matrix) => {
    const expected = instancesOf(id, matrix, values);
    return knownSize?.(id) ?? (expected.ok ? expected.instances.length : 1);
  });
  if (total <= maxRunSteps) return undefined;
  return {
    message: `the jobs and their matrix instances have ${total} steps in total, but the limit is ${maxRunSteps}`,
    advice: "Use fewer steps or instances, or move some jobs to a separate Workflow.",
  };
}

/** Turns a plan that has too many steps into an error at `path`. */
export function withStepLimit(
  compiled: Compiled<WorkflowPlan>,
  path: string,
  values?: ContextValues,
): Compiled<WorkflowPlan> {
  const error = compiled.ok ? stepLimitError(compiled.plan, values) : undefined;
  return error === undefined ? compiled : { ok: false, errors: [tooLong(path, error.message, error.advice)] };
}
