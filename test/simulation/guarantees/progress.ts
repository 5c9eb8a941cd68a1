/** Guarantee 1: every run ends, or waits for something that can still happen and names it. */
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { batches, persistentWorkspaces, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { World } from "../world.ts";
import { holdersOf } from "./concurrency.ts";
import { deadlinesOf } from "./timeouts.ts";
import { allStepsOf, isInProgress, isSuspended, type JobView, jobsOf, needsOf, ownerOf } from "./views.ts";

/** The simulation does not wait for a timeout that is further away, in milliseconds. */
const horizonMs = 6 * 60_000;

/** The runs and jobs that wait for the current one. Reaching one of them again is a deadlock. */
type Waiters = readonly string[];

/** Returns undefined if the run has ended, or if only a person can make it continue. */
export function progressProblem(world: World, flow: WorkflowRun): string | undefined {
  const { metadata, status } = flow;
  if (hasEnded(status?.phase)) return undefined;
  const due = deadlinesOf(world, flow).find(({ at, isPending }) => isPending && at < world.clock.now() + horizonMs);
  if (due !== undefined) return `${due.subject} has not timed out`;
  if (runWaits(world, flow, [])) return undefined;
  const stuck = unfinishedJobs(world, flow).filter((job) => !jobWaits(world, flow, job, []));
  return `WorkflowRun ${metadata.name} is ${status?.phase}: ${stuck.map(({ key, status }) => `${key} ${status.phase}`).join(", ")}`;
}

const unfinishedJobs = (world: World, flow: WorkflowRun): JobView[] =>
  jobsOf(world, flow).filter(({ status }) => !hasEnded(status.phase));

function runWaits(world: World, flow: WorkflowRun, waiters: Waiters): boolean {
  const { metadata, status } = flow;
  if (waiters.includes(metadata.name) || hasEnded(status?.phase) || status?.shutdown === "Terminate") return false;
  const path = [...waiters, metadata.name];
  if (status?.phase !== "Stopping" && waitsForGroup(world, flow, undefined, path)) return true;
  const jobs = unfinishedJobs(world, flow);
  return (jobs.length > 0 || isSuspended(world, flow)) && jobs.every((job) => jobWaits(world, flow, job, path));
}

function jobWaits(world: World, flow: WorkflowRun, job: JobView, waiters: Waiters): boolean {
  if (waiters.includes(job.subject)) return false;
  const path = [...waiters, job.subject];
  const others = unfinishedJobs(world, flow).filter(({ key }) => key !== job.key);
  const waits = (other: JobView) => jobWaits(world, flow, other, path);
  if (isInProgress(job.status)) {
    return job.isMatrix
      ? others.some((other) => other.id === job.id && waits(other))
      : workWaits(world, flow, job, path);
  }
  // A job keeps its slot while it waits for its concurrency group.
  const isMember = (key: string) => flow.status?.concurrency?.some((membership) => membership.job === key);
  const running = others.filter(({ key, status, isMatrix }) => !isMatrix && (isInProgress(status) || isMember(key)));
  const isFull = (jobs: JobView[], limit = Number.POSITIVE_INFINITY) => jobs.length >= limit && jobs.some(waits);
  const instances = running.filter(({ id }) => id === job.id);
  return (
    isSuspended(world, flow) ||
    others.some((other) => needsOf(job.spec).includes(other.key) && waits(other)) ||
    (job.status.reason === "RuntimeNotFound" && world.object(runtimes, job.spec["runs-on"] ?? "") === undefined) ||
    isFull(running, flow.spec.parallelism) ||
    isFull(instances, job.spec.strategy?.["max-parallel"]) ||
    waitsForGroup(world, flow, job.key, path)
  );
}

/** Whether the child run, the Batch or the current step of a started job waits for a person. */
function workWaits(world: World, flow: WorkflowRun, job: JobView, path: Waiters): boolean {
  const child = world.object(workflowRuns, job.status.workflowRunName ?? "");
  if (child !== undefined && !hasEnded(child.status?.phase)) return runWaits(world, child, path);
  const isNamed = flow.status?.waiting !== undefined;
  const batch = world.object(batches, job.status.batchName ?? "");
  if (batch !== undefined && isNamed && hasNoPods(world, batch.spec.runtime)) return true;
  const step = allStepsOf(world, job).findLast(({ status }) => isInProgress(status));
  if (step?.spec.suspend !== undefined) return step.status.phase === "Suspended";
  const run = world.object(runs, step?.status.runName ?? "");
  if (isSuspended(world, flow) && (run === undefined || run.status?.completionTime !== undefined)) return true;
  // A lost workspace never returns, so a step may wait only for a workspace that has not had a Pod yet.
  const workspace = world
    .objects(persistentWorkspaces)
    .filter((each) => ownerOf(world, each) === flow && each.metadata.labels?.[labels.job] === job.key)
    .filter(({ metadata }) => run === undefined || metadata.name === run.spec.workspace?.name)
    .find(({ status }) => (status?.phase ?? "Pending") === "Pending");
  if (workspace === undefined || !isNamed) return false;
  const { runtime, mode } = workspace.spec;
  return hasNoPods(world, runtime) || (mode === "DedicatedPod" && waitsForIsolatedPod(world, runtime, path));
}

/** Whether a Runtime gets no Pod until someone creates it or scales it up. */
function hasNoPods(world: World, name: string): boolean {
  const spec = world.object(runtimes, name)?.spec;
  return spec === undefined || (spec.replicas === 0 && spec.autoscaling === undefined);
}

/** Whether waiting jobs occupy all isolated Pods that a Runtime allows. */
function waitsForIsolatedPod(world: World, runtime: string, path: Waiters): boolean {
  const pool = world.object(runtimes, runtime)?.spec;
  const occupied = world.objects(persistentWorkspaces).filter((workspace) => {
    const { metadata, spec, status } = workspace;
    if (spec.runtime !== runtime || spec.mode !== "DedicatedPod" || status?.phase !== "Bound") return false;
    const flow = ownerOf(world, workspace);
    return flow !== undefined && memberWaits(world, flow, metadata.labels?.[labels.job], path);
  });
  return occupied.length >= (pool?.isolatedPods?.max ?? pool?.autoscaling?.maxReplicas ?? pool?.replicas ?? 1);
}

function waitsForGroup(world: World, { status }: WorkflowRun, key: string | undefined, path: Waiters): boolean {
  const membership = status?.concurrency?.find(({ job, phase }) => job === key && phase === "Pending");
  if (membership === undefined || status?.waiting === undefined) return false;
  return holdersOf(world, membership.group).some(({ flow, job }) => memberWaits(world, flow, job, path));
}

function memberWaits(world: World, flow: WorkflowRun, key: string | undefined, path: Waiters): boolean {
  if (key === undefined) return runWaits(world, flow, path);
  return unfinishedJobs(world, flow).some((job) => job.key === key && jobWaits(world, flow, job, path));
}
