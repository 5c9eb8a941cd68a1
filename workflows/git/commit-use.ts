import type { CommitUse } from "#machines/job/start.ts";
import { conditionUsesCommit, usesCommit } from "../inputs/input-use.ts";
import { type JobPlan, type StepPlan, stepsOf, type WorkflowPlan } from "../plan.ts";
import { receivesSource } from "../source/source.ts";
import { builtinInfo } from "../step-runner/built-in-actions.ts";

/** Describes how a job depends on the Git source. */
export function commitUseOf(plan: WorkflowPlan, job: JobPlan): CommitUse {
  return {
    receivesFiles: receivesSource(plan, job),
    readsCommit: usesCommit(plan, job),
    expectsFailure: job.if?.asksStatus === true || conditionUsesCommit(job),
    hasCheckout: stepsOf(job).some(isCheckout),
  };
}

const isCheckout = ({ work }: StepPlan): boolean =>
  work.kind === "builtIn" &&
  work.task.phase === "main" &&
  builtinInfo(work.task.step.uses ?? "")?.name === "actions/checkout";
