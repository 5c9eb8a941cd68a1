/** Tells the gates that ask a person from the gates that only let time pass. */
import type { StepSpec } from "#api/kinds/job.ts";
import { parseCondition } from "../expressions/partial.ts";
import { usageOf } from "../expressions/usage.ts";
import { callOf, gateOf, type JobPlan, stepsOf, type WorkflowPlan } from "../plan.ts";
import { canAsk } from "./situations.ts";

/** Whether a gate has only a duration. Every other gate asks a question. */
export const isPause = ({ duration, message, outputs = {}, approvers }: NonNullable<StepSpec["suspend"]>): boolean =>
  duration !== undefined && message === undefined && approvers === undefined && Object.keys(outputs).length === 0;

export interface Questions {
  /** It contains a gate that is not a pause, at any depth. */
  readonly asks: boolean;
  /** No work follows one of those gates, so the gate guards the work of later jobs. */
  readonly endsWithQuestion: boolean;
  /** One of those gates can ask after a failure, and no later work in it uses the answer. It fails after any answer. */
  readonly hidesAnswer: boolean;
}

export function questionsOf(job: JobPlan): Questions {
  const called = callOf(job)?.plan;
  if (called !== undefined) return questionsOfWorkflow(called);

  const written = stepsOf(job).filter(({ work }) => work.kind !== "builtIn" || work.task.phase !== "post");
  const asks = written.map((step) => gateOf(step)?.isPause === false);
  return {
    asks: asks.includes(true),
    endsWithQuestion: asks.at(-1) === true,
    hidesAnswer: written.some((step, index) => asks[index] && isUnused(step.name, step, written.slice(index + 1))),
  };
}

type Work = Pick<JobPlan, "if">;

/** Whether a gate can ask after a failure, and none of the later work depends on its answer. */
function isUnused(name: string, gate: Work, later: readonly Work[]): boolean {
  if (!gate.if?.asksStatus) return false;

  const condition = parseCondition(gate.if.text);
  function usesAnswer(work: Work): boolean {
    if (!work.if?.asksStatus) return canAsk({ condition }, false);

    const tree = parseCondition(work.if.text);
    return tree !== undefined && usageOf(tree).paths.some(([, other]) => other === name.toLowerCase());
  }

  return canAsk({ condition }, true) && !later.some(usesAnswer);
}

/** Many jobs can call the same Workflow, at every level. */
const known = new WeakMap<WorkflowPlan, Questions>();

function questionsOfWorkflow(plan: WorkflowPlan): Questions {
  const cached = known.get(plan);
  if (cached !== undefined) return cached;

  const jobs = [...plan.jobs.values()];
  const gated = jobs.map((job) => ({ job, ...questionsOf(job) })).filter(({ asks }) => asks);
  const after = ({ id }: JobPlan) => jobs.filter(({ needs }) => needs.includes(id));
  const questions = {
    asks: gated.length > 0,
    endsWithQuestion: gated.some(({ job, endsWithQuestion }) => endsWithQuestion && after(job).length === 0),
    hidesAnswer: gated.some(
      ({ job, hidesAnswer, endsWithQuestion }) =>
        hidesAnswer || (endsWithQuestion && isUnused(job.id, job, after(job))),
    ),
  };
  known.set(plan, questions);
  return questions;
}
