import { conditionUsesCommit, usesCommit } from "../inputs/input-use.ts";
import { type JobPlan, type StepPlan, stepsOf, type WorkflowPlan } from "../plan.ts";
import { receivesSource } from "../source/source.ts";
import { builtinInfo } from "../step-runner/built-in-actions.ts";

/** Whether a job must not start if the Git source could not be fetched. */
export function requiresCommit(plan: WorkflowPlan, job: JobPlan): boolean {
  if (receivesSource(plan, job)) return true;
  if (!usesCommit(plan, job)) return false;
  const expectsFailure = job.if?.asksStatus === true || conditionUsesCommit(job);
  // With an empty ref, a checkout would fetch the default branch.
  return !expectsFailure || stepsOf(job).some(isCheckout);
}

const isCheckout = ({ work }: StepPlan): boolean =>
  work.kind === "builtIn" &&
  work.task.phase === "main" &&
  builtinInfo(work.task.step.uses ?? "")?.name === "actions/checkout";
