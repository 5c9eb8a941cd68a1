/** The reasons to run a job that no user can override, because the job has no result that a new run may use. */

import { artifactState, describeLoss, lifetimeOf } from "#api/artifacts/expiry.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { artifactUses } from "../artifacts/artifact-uses.ts";
import { callOf, hasGate, type JobPlan } from "../plan.ts";
import { hasWorkLeft, neverRan, type RetrySet } from "../retry/retry-set.ts";
import { hasRunAfter } from "../retry/undone-jobs.ts";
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
  if ((hasGate(job) || hasGate(before)) && !neverRan(status)) return "it has a gate, and an approval is never reused";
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

/** Returns why a job must run because of the jobs in a set. */
export function obstacleAfter(job: JobPlan, set: RetrySet, pair: RunPair): string | undefined {
  return whyUndone(job, set, pair) ?? whyCallIsNeeded(job, set, pair);
}

/** An undone job is kept only together with the job that undid it. Otherwise, the new run would forget that it did. */
function whyUndone({ id }: JobPlan, set: RetrySet, { current, earlier }: RunPair): string | undefined {
  const jobs = earlier.run.status?.jobs ?? {};
  if (neverRan(memberOf(jobs, id))) return undefined;

  const isKept = (cleanup: string) => !set.has(cleanup) && current.plan.jobs.get(cleanup)?.undoes?.includes(id);
  const cleanup = [...earlier.plan.jobs.values(), ...current.plan.jobs.values()].find(
    (job) => job.undoes?.includes(id) && hasRunAfter(job, id, jobs) && !isKept(job.id),
  );
  return cleanup && `job ${cleanup.id} has undone it`;
}

/** `actions/download-artifact` only searches this run's calls, and an adopted call belongs to the earlier run. */
function whyCallIsNeeded(job: JobPlan, set: RetrySet, { current, earlier }: RunPair): string | undefined {
  if (callOf(job) === undefined || neverRan(memberOf(earlier.run.status?.jobs, job.id))) return undefined;

  const downloads = (other: JobPlan) =>
    artifactUses(other).some(({ producer, seesCalledRuns }) => seesCalledRuns && producer === job.id);
  const consumer = current.plan.jobs.values().find((other) => set.has(other.id) && downloads(other));
  return consumer && `job ${consumer.id} can download the artifacts of the Workflow that it calls`;
}
