/** Gives the jobs of a new run the results that its plan keeps, through their statecharts. */

import type { JobOrigin } from "#api/kinds/workflow-reuse.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { newJob } from "#machines/job/machine.ts";
import { newInstance } from "#workflows/matrix/instances.ts";
import { instanceKey } from "#workflows/matrix/matrix.ts";
import type { JobPlan, WorkflowPlan } from "#workflows/plan.ts";
import { instanceKeys, type RerunInstance } from "#workflows/retry/job-work.ts";
import type { ReusePlan } from "#workflows/reuse/plan.ts";
import { sendToJob, sendToMatrix } from "#workflows/runs/send-to-job.ts";
import { memberOf } from "#workflows/values/values.ts";
import type { Jobs } from "../job/context.ts";

interface Adoption {
  readonly plan: WorkflowPlan;
  /** The jobs of the new run, which are all waiting. */
  readonly jobs: Jobs;
  readonly earlier: WorkflowRun;
  /** The attempt of the new run. */
  readonly runAttempt: number;
  readonly now: number;
}

/** Returns all jobs of the new run. */
export function adoptJobs({ jobs: decisions, set }: ReusePlan, adoption: Adoption): Record<string, JobStatus> {
  const next = { ...adoption.jobs };
  for (const { id, decision } of decisions) {
    const job = adoption.plan.jobs.get(id);
    const rerun = set.get(id);
    if (job === undefined || rerun === "all" || decision === "LeaveOut") continue;

    Object.assign(next, rerun === undefined ? adoptWhole(job, adoption) : adoptInstances(job, rerun, adoption));
  }

  return next;
}

function adoptEvent(key: string, { earlier: { metadata, status }, runAttempt }: Adoption) {
  const result = inAttempt(memberOf(status?.jobs, key) ?? newJob(), runAttempt);
  const origin: JobOrigin = result.origin ?? { name: metadata.name, uid: metadata.uid };
  return { type: "ADOPT", result, origin } as const;
}

/** The attempts of the earlier run mean nothing to the deletions and expiries that the new run records. */
function inAttempt(job: JobStatus, runAttempt: number): JobStatus {
  if (job.artifacts === undefined) return job;

  const artifacts = Object.entries(job.artifacts).map(([name, ref]) => [
    name,
    { ...ref, ...(ref.runAttempt && { runAttempt }) },
  ]);
  return { ...job, artifacts: Object.fromEntries(artifacts) };
}

function adoptWhole(job: JobPlan, adoption: Adoption): Jobs {
  const { id } = job;
  const waiting = memberOf(adoption.jobs, id) ?? newJob();
  if (job.strategy === undefined) return { [id]: sendToJob(job, waiting, adoptEvent(id, adoption)) };

  const keys = instanceKeys(adoption.earlier.status?.jobs ?? {}, id);
  const instances = keys.map((key) => [key, sendToJob(job, newJob(), adoptEvent(key, adoption))]);
  return { [id]: sendToMatrix(waiting, adoptEvent(id, adoption)), ...Object.fromEntries(instances) };
}

/** Starts a matrix in which only some instances run. */
function adoptInstances(job: JobPlan, instances: readonly RerunInstance[], adoption: Adoption): Jobs {
  const waiting = memberOf(adoption.jobs, job.id) ?? newJob();
  const matrix = sendToMatrix(waiting, { type: "MATRIX_RESOLVED", instances: instances.length, now: adoption.now });

  const placed = instances.map(({ values, from = "", runs }, index) => {
    const id = instanceKey(job.id, index);
    const instance = newInstance(waiting, id, values);
    return [id, runs ? instance : sendToJob(job, instance, adoptEvent(from, adoption))];
  });
  return { [job.id]: matrix, ...Object.fromEntries(placed) };
}
