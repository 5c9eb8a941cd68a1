/** Visits each called Workflow once. Four levels of calls can reach the same Workflow on millions of paths. */

import { callOf, type JobPlan, type WorkflowPlan } from "../plan.ts";

/** Returns the Workflows that these jobs call at any depth, by name. */
export function calledPlans(jobs: Iterable<JobPlan>): Map<string, WorkflowPlan> {
  const plans = new Map<string, WorkflowPlan>();
  function addCallsOf(callers: Iterable<JobPlan>): void {
    for (const call of Array.from(callers, callOf)) {
      if (call?.plan !== undefined) plans.set(call.workflow, call.plan);
    }
  }

  addCallsOf(jobs);
  // The iteration also visits the entries that it adds.
  for (const plan of plans.values()) addCallsOf(plan.jobs.values());
  return plans;
}

/** Returns a job, and the jobs of the Workflows that it calls at any depth. */
export const withCalledJobs = (job: JobPlan): JobPlan[] => [
  job,
  ...calledPlans([job])
    .values()
    .flatMap(({ jobs }) => jobs.values()),
];
