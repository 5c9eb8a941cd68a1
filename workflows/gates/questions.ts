/** Tells the gates that ask a person from the gates that only let time pass. */
import type { StepSpec } from "#api/kinds/job.ts";
import { callOf, gateOf, type JobPlan, stepsOf, type WorkflowPlan } from "../plan.ts";

/** Whether a gate has only a duration. Every other gate asks a question. */
export const isPause = ({ duration, message, outputs = {}, approvers }: NonNullable<StepSpec["suspend"]>): boolean =>
  duration !== undefined && message === undefined && approvers === undefined && Object.keys(outputs).length === 0;

export interface Questions {
  /** It contains a gate that is not a pause, at any depth. */
  readonly asks: boolean;
  /** No work follows one of those gates, so the gate guards the work of later jobs. */
  readonly endsWithQuestion: boolean;
}

export function questionsOf(job: JobPlan): Questions {
  const called = callOf(job)?.plan;
  if (called !== undefined) return questionsOfWorkflow(called);

  const written = stepsOf(job).filter(({ work }) => work.kind !== "builtIn" || work.task.phase !== "post");
  const asks = written.map((step) => gateOf(step)?.isPause === false);
  return { asks: asks.includes(true), endsWithQuestion: asks.at(-1) === true };
}

/** Many jobs can call the same Workflow, at every level. */
const known = new WeakMap<WorkflowPlan, Questions>();

function questionsOfWorkflow(plan: WorkflowPlan): Questions {
  const cached = known.get(plan);
  if (cached !== undefined) return cached;

  const jobs = [...plan.jobs.values()];
  const needed = new Set(jobs.flatMap(({ needs }) => needs));
  const questions = {
    asks: jobs.some((job) => questionsOf(job).asks),
    endsWithQuestion: jobs.some((job) => !needed.has(job.id) && questionsOf(job).endsWithQuestion),
  };
  known.set(plan, questions);
  return questions;
}
