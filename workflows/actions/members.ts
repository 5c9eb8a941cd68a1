import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { newJob } from "#machines/job/machine.ts";
import type { JobPlan, WorkflowPlan } from "../plan.ts";
import { instanceKeys } from "../retry/job-work.ts";
import { memberOf } from "../values/values.ts";

/** A job without instances, or an instance of a matrix. */
export interface Member {
  readonly job: JobPlan;
  readonly id: string;
  readonly status: JobStatus;
}

export function membersOf(plan: WorkflowPlan, jobs: Readonly<Record<string, JobStatus>> = {}): Member[] {
  return [...plan.jobs.values()].flatMap((job) => {
    const keys = instanceKeys(jobs, job.id);
    return (keys.length > 0 ? keys : [job.id]).map((id) => ({ job, id, status: memberOf(jobs, id) ?? newJob() }));
  });
}
