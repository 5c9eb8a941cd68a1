/** Observes the facts that the rules in `machines/rerun/` need for every verb. */

import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { RerunJob } from "#machines/rerun/facts.ts";
import { gateOf, hasGate, type JobPlan, stepsOf } from "../plan.ts";
import { withCalledJobs } from "../templates/called-plans.ts";
import { memberOf } from "../values/values.ts";
import { hasWorkLeft, neverRan, type RerunInstance } from "./job-work.ts";
import { requestedWork } from "./requested-work.ts";
import { isCleanupJob, isNoLongerExcluded, toleratesCancellationOf } from "./retry-conditions.ts";
import { cleanupFacts, type LastAttempt } from "./undone-jobs.ts";

export type JobFacts = RerunJob<readonly RerunInstance[]>;

/** @param changed the names of the inputs that get a different value */
export function rerunFacts(job: JobPlan, last: LastAttempt, changed: ReadonlySet<string> = new Set()): JobFacts {
  const { plan, jobs, values } = last;
  const { id, needs, ancestors, undoes } = job;
  const status = memberOf(jobs, id);
  // Such a job has nothing left to clean up, unless one of its dependencies runs again.
  const hasUndoneJobs = Boolean(undoes?.length) && status?.phase === "Succeeded";
  const wasStopped = isUndecided(status) && hasWorkLeft(status);

  return {
    id,
    needs,
    ancestors,
    ...(undoes?.length && { undoes, ...cleanupFacts(job, last) }),
    stopped: wasStopped
      ? requestedWork(plan, job, jobs, { restartSuccessful: false, changed, values }).work
      : undefined,
    hasGate: hasGate(job),
    hasApprovers: hasApprovers(job),
    neverRan: neverRan(status),
    isUndecided: isUndecided(status),
    isCleanup: !hasUndoneJobs && isCleanupJob(job, jobs, values),
    isNoLongerExcluded: isNoLongerExcluded(job, jobs, values),
    toleratesCancellationOf: (dependency, reopens) => toleratesCancellationOf(job, dependency, jobs, values, reopens),
  };
}

const hasApprovers = (job: JobPlan): boolean =>
  hasGate(job) && withCalledJobs(job).some((each) => stepsOf(each).some((step) => gateOf(step)?.approvers));

const isUndecided = (status: JobStatus | undefined): boolean => status?.phase === "Cancelled" || neverRan(status);
