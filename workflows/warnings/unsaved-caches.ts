import { invalid } from "#api/validation/rule.ts";
import { type FieldError, under } from "../compile/field-error.ts";
import { maxSteps } from "../compile/steps.ts";
import { maySaveCache } from "../plain/post-steps.ts";
import { type StepPlan, stepsOf, type WorkflowPlan } from "../plan.ts";

const taskOf = ({ work }: StepPlan) => (work.kind === "builtIn" ? work.task : undefined);

/** Warns about a setup action that restores a cache, but has no post step to save it. */
export function unsavedCacheWarnings(plan: WorkflowPlan): FieldError[] {
  return [...plan.jobs.values()].flatMap((job) => {
    const steps = stepsOf(job);
    const saved = steps.map(taskOf).flatMap((task) => (task?.phase === "post" ? task.key : []));
    const [cause, advice] =
      steps.length < maxSteps
        ? ["ends with a gate", "Move the gate to a separate job, or turn off the action's cache."]
        : [`already has ${maxSteps} steps`, "Combine some steps, or turn off the action's cache."];
    return steps
      .filter((step) => maySaveCache(taskOf(step)) && !saved.includes(step.name))
      .map(({ path }) => invalid(under(path, "uses"), `the cache is never saved, because the job ${cause}`, advice));
  });
}
