/** The reasons to run a job that no user can override, because the job has no result that a new run may use. */

import { artifactState, describeLoss, lifetimeOf } from "#api/artifacts/expiry.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { JobPlan } from "../plan.ts";
import { hasWorkLeft } from "../retry/job-work.ts";
import { instanceStatuses, memberOf } from "../values/values.ts";
import { asksToKeepItems, whyItemsAreNotKept } from "./kept-items.ts";
import type { RunPair } from "./run-pair.ts";

/** Returns why nothing of a job can be adopted, whichever other jobs run. */
export function obstacleOf(job: JobPlan, pair: RunPair, now: number): string | undefined {
  const { run, plan } = pair.earlier;
  const { name } = run.metadata;
  const before = plan.jobs.get(job.id);
  const status = memberOf(run.status?.jobs, job.id);
  const instances = instanceStatuses(run.status?.jobs, job.id);
  const { onlyJobs = [], reuse } = pair.current.run.spec;

  if (onlyJobs.includes(job.id) || reuse?.rerun?.includes(job.id)) return "you selected it";
  if (before === undefined || status === undefined) return `${name} has no job with this ID`;
  if (status.reason === "LeftOut") return `${name} left it out`;

  const keepsSomeWork = instances.some(hasWorkLeft) || asksToKeepItems(job, pair);
  if (hasWorkLeft(status) && !keepsSomeWork) return describeFailure(status, name);
  if (before.work.kind !== job.work.kind || (before.strategy === undefined) !== (job.strategy === undefined))
    return "it has become a different kind of job";
  if (hasBegun(job, pair)) return "this run has already begun it, or a job after it";
  return whyItemsAreNotKept(job, pair) ?? whyArtifactsAreLost([status, ...instances], run, now);
}

const describeFailure = ({ phase }: JobStatus, run: string): string =>
  phase === "Failed" ? `it failed in ${run}` : `it did not finish in ${run}`;

/** A cleanup job can run before the plan exists, if the run is stopped and then retried. */
function hasBegun({ id }: JobPlan, { current: { run, plan } }: RunPair): boolean {
  const statusOf = (job: string) => memberOf(run.status?.jobs, job);
  const hasStarted = (status: JobStatus | undefined) => (status?.startTime ?? status?.attempts) !== undefined;
  const related = plan.jobs.values().filter((job) => job.id === id || job.ancestors.includes(id));
  return hasEnded(statusOf(id)?.phase) || related.some((job) => hasStarted(statusOf(job.id)));
}

/** @param owner the run whose end decides when the artifacts expire */
export function whyArtifactsAreLost(jobs: readonly JobStatus[], owner: WorkflowRun, now: number): string | undefined {
  for (const [name, ref] of jobs.flatMap(({ artifacts = {} }) => Object.entries(artifacts))) {
    const state = artifactState(ref, lifetimeOf(owner), now);
    if (state !== "Available") return `its artifact "${name}" ${describeLoss(state)}`;
  }

  return undefined;
}
