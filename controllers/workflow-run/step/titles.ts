import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { type StepPlan, stepsOf } from "#workflows/plan.ts";
import { bytesOf } from "#workflows/runs/status-budget.ts";
import { stepKind } from "#workflows/steps/kinds.ts";
import { budgetOf, type JobContext } from "../job/context.ts";

/**
 * Adds the titles of the steps that have no name, if the status has space for them. Clients then need no definition to
 * display them.
 */
export function withStepTitles(context: JobContext, job: JobStatus): JobStatus {
  const plans = stepsOf(context.job);
  if (job.steps === undefined || !lacksTitle(job.steps, plans)) return job;

  const steps = addTitles(job.steps, plans);
  return budgetOf(context).fits(bytesOf(steps) - bytesOf(job.steps)) ? { ...job, steps } : job;
}

const innerPlans = (plan: StepPlan | undefined): readonly StepPlan[] =>
  plan === undefined ? [] : stepKind(plan.work).steps(plan.work);

function lacksTitle(steps: readonly StepStatus[], plans: readonly StepPlan[]): boolean {
  return steps.some((step, index) => {
    const plan = plans[index];
    if (step.title === undefined && plan?.firstLine !== undefined) return true;
    return step.steps !== undefined && lacksTitle(step.steps, innerPlans(plan));
  });
}

function addTitles(steps: readonly StepStatus[], plans: readonly StepPlan[]): StepStatus[] {
  return steps.map((step, index) => {
    const plan = plans[index];
    const title = step.title ?? plan?.firstLine;
    const inner = step.steps && addTitles(step.steps, innerPlans(plan));
    return { ...step, ...(title !== undefined && { title }), ...(inner && { steps: inner }) };
  });
}
