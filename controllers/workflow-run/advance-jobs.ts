import type { ConcurrencyStatus, JobStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { Work } from "#api/work.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { isBad } from "#machines/derive.ts";
import { newJob } from "#machines/job.ts";
import { jobMatrixMachine, jobMatrixStatus, restoreJobMatrix } from "#machines/job-matrix.ts";
import { settle } from "#machines/lib/settle.ts";
import { instanceKey, instancesOf } from "#workflows/matrix.ts";
import type { JobPlan, StrategyPlan, WorkflowPlan } from "#workflows/plan.ts";
import { type Instance, limitsOf, memberOf } from "#workflows/values.ts";
import { Budget } from "./budget.ts";
import { type GroupMemberships, hasTurn, whySuperseded } from "./concurrency/memberships.ts";
import { newInstance } from "./instances.ts";
import { headOf, type JobContext, valuesOf } from "./job-context.ts";
import { observeMatrix } from "./observe-matrix.ts";
import { type Ending, endingOf, observeNeeds } from "./observe-needs.ts";
import { observeEnding } from "./observe-run.ts";
import { type AnyJobEffect, reconcileJob } from "./reconcile-job.ts";
import type { Seen } from "./seen.ts";

export type EffectOfJob = AnyJobEffect & { readonly job: string };

/** One pass over the jobs of a run. */
export interface Pass {
  readonly memberships: GroupMemberships;
  readonly seen: Seen;
  readonly plan: WorkflowPlan;
  readonly ending: Ending | undefined;
  readonly isSuspended: boolean;
  readonly isAboutToEnd: boolean;
  readonly now: number;
  /** All jobs, with the changes that the pass has made so far. */
  readonly jobs: Record<string, JobStatus>;
  readonly budget: Budget;
  readonly add: (effect: EffectOfJob) => void;
  /** The number of running jobs. Each matrix instance counts separately. */
  running: number;
  readonly limit: number;
}

/**
 * Returns the jobs after this pass, or the same object if none has changed. Jobs are processed in dependency order, so
 * everything that becomes possible happens in this pass.
 */
export function* advanceJobs(
  over: Pick<Pass, "seen" | "plan" | "memberships" | "ending" | "now" | "add">,
  status: WorkflowRunStatus,
): Work<Record<string, JobStatus>> {
  const before = status.jobs ?? {};
  const { seen, plan } = over;
  const pass: Pass = {
    ...over,
    // A stopping run does not wait. Shutdown overrides suspension, including the suspension of an ancestor.
    isSuspended: status.phase !== "Stopping" && (status.phase === "Suspended" || seen.heldBy !== undefined),
    isAboutToEnd: observeEnding(seen, status, over.now) !== undefined,
    jobs: { ...before },
    budget: new Budget(seen.run.status),
    running: Object.values(before).filter(occupiesSlot).length,
    limit: seen.run.spec.parallelism ?? Number.POSITIVE_INFINITY,
  };
  let changed = false;
  for (const id of plan.order) {
    const job = plan.jobs.get(id);
    if (job === undefined) continue;
    const jobChanged =
      job.strategy === undefined ? advanceOne(pass, job) : yield* advanceMatrix(pass, job, job.strategy);
    changed = jobChanged || changed;
    yield;
  }
  return changed ? pass.jobs : before;
}

/**
 * Whether an instance triggers fail-fast. An instance that a Retry has kept does not. Nor does a superseded instance,
 * because GitHub treats it as cancelled.
 */
const isFailure = ({ seen }: Pass, job: JobStatus): boolean =>
  job.phase === "Failed" &&
  job.reason !== "Superseded" &&
  isBad(job) &&
  (job.opened?.runAttempt ?? 1) === (seen.run.status?.attempt ?? 1);

/** Whether a job occupies a slot under `spec.parallelism`. */
const occupiesSlot = ({ phase, instances }: JobStatus): boolean =>
  instances === undefined && (phase === "Running" || phase === "Suspended" || phase === "Stopping");

interface InstanceOf {
  readonly instance?: Instance;
  /** The reason why the job must end, other than the end of the run. */
  readonly ending?: Ending | undefined;
  /** Whether the maximum number of instances is running. */
  readonly isFull?: boolean;
}

/** Advances a job without a matrix, or a matrix instance. Returns whether it changed. */
function advanceOne(pass: Pass, job: JobPlan, of: InstanceOf = {}): boolean {
  const { id } = job;
  const old = memberOf(pass.jobs, id) ?? newJob();
  if (hasEnded(old.phase)) return false;
  const membership = pass.memberships.of(id);
  const context: JobContext = {
    ...contextOf(pass, job),
    ...(membership !== undefined && { membership }),
    ...(of.instance !== undefined && { instance: of.instance }),
  };
  const ending = endingOf(pass.ending, context, old) ?? of.ending ?? supersededAt(membership, old);
  const { budget, isAboutToEnd } = pass;
  const canStart = !pass.isSuspended && !isAboutToEnd && pass.running < pass.limit && of.isFull !== true;
  if (
    job.concurrency !== undefined &&
    old.phase === "Waiting" &&
    !hasTurn(membership) &&
    observeNeeds(context, ending) === "ready"
  ) {
    if (canStart) pass.memberships.join(id, job.concurrency, headOf(context), pass.now);
    return false;
  }
  const passContext = { stored: memberOf(pass.seen.run.status?.jobs, id), ending, canStart, isAboutToEnd, budget };
  const next = reconcileJob(context, old, passContext, (effect) => pass.add({ ...effect, job: id }));
  if (next === old) return false;
  pass.running += Number(occupiesSlot(next)) - Number(occupiesSlot(old));
  pass.jobs[id] = next;
  return true;
}

/**
 * A job that is waiting for a slot or for its next attempt is ended only once it is running. Ending it earlier would count as
 * skipping it.
 */
function supersededAt(membership: ConcurrencyStatus | undefined, job: JobStatus): Ending | undefined {
  const message = whySuperseded(membership);
  return message !== undefined && occupiesSlot(job) ? { reason: "Superseded", message } : undefined;
}

const contextOf = ({ seen, plan, jobs, ending, isSuspended, now }: Pass, job: JobPlan): JobContext => ({
  seen,
  plan,
  job,
  jobs,
  values: valuesOf(seen),
  isSuspended,
  isStopping: ending?.hasCleanupJobs === true,
  isTerminating: ending?.reason === "Terminated",
  now,
});

/** Advances a matrix job and its instances. */
function* advanceMatrix(pass: Pass, job: JobPlan, strategy: StrategyPlan): Work<boolean> {
  const jobChanged = advanceGroup(pass, job, strategy);
  const { instances = 0, phase } = memberOf(pass.jobs, job.id) ?? newJob();
  if (phase !== "Running") return jobChanged;
  const instancesChanged = yield* advanceInstances(pass, job, instances);
  return (instancesChanged && advanceGroup(pass, job, strategy)) || instancesChanged || jobChanged;
}

function advanceGroup(pass: Pass, job: JobPlan, strategy: StrategyPlan): boolean {
  const old = memberOf(pass.jobs, job.id) ?? newJob();
  if (hasEnded(old.phase)) return false;
  const context = contextOf(pass, job);
  const settled = settle({
    machine: jobMatrixMachine,
    snapshot: restoreJobMatrix(old),
    observe: (snapshot) => {
      const status = jobMatrixStatus(snapshot);
      const instances = instancesIn(pass.jobs, job.id, status.instances ?? 0);
      // The instances do not exist yet in the pass that determines their number, so list them along with the job.
      if (status.phase === "Running" && instances.length === 0) return undefined;
      return observeMatrix(context, strategy, status, instances, {
        ending: endingOf(pass.ending, context, status),
        budget: pass.budget,
      });
    },
  });
  if (!settled.changed) return false;
  const next = jobMatrixStatus(settled.snapshot);
  pass.jobs[job.id] = next;
  if (old.phase === "Waiting" && next.phase === "Running") {
    const known = instancesOf(job.id, strategy.matrix, headOf(context));
    if (known.ok) for (const { key, values } of known.instances) pass.jobs[key] = newInstance(old, values);
  }
  return true;
}

/** Returns the listed instances of a matrix, with their IDs. */
function instancesIn(jobs: Readonly<Record<string, JobStatus>>, id: string, count: number): [string, JobStatus][] {
  const keys = Array.from({ length: count }, (_, index) => instanceKey(id, index));
  return keys.flatMap((key) => {
    const status = memberOf(jobs, key);
    return status === undefined ? [] : [[key, status]];
  });
}

function* advanceInstances(pass: Pass, job: JobPlan, total: number): Work<boolean> {
  const context = contextOf(pass, job);
  const { maxParallel = total, failFast } = limitsOf(job, context.values, headOf(context));
  let instancesChanged = false;
  const before = instancesIn(pass.jobs, job.id, total);
  // An instance that is waiting in its concurrency group counts. Otherwise instances would displace each other in the group.
  const counts = (id: string, status: JobStatus) =>
    Number(occupiesSlot(status) || (pass.memberships.of(id) !== undefined && !hasEnded(status.phase)));
  let running = before.filter((instance) => counts(...instance)).length;
  let failed = failFast ? before.find(([, status]) => isFailure(pass, status))?.[0] : undefined;
  for (let index = 0; index < total; index++) {
    const key = instanceKey(job.id, index);
    const old = memberOf(pass.jobs, key) ?? newJob();
    if (hasEnded(old.phase)) continue;
    const ending = failed === undefined ? undefined : endedBy(failed);
    const instance = { job: job.id, index, total, values: { ...(old.matrix as object | undefined) } };
    yield;
    running -= counts(key, old);
    if (advanceOne(pass, { ...job, id: key }, { instance, ending, isFull: running >= maxParallel }))
      instancesChanged = true;
    const next = pass.jobs[key] ?? old;
    running += counts(key, next);
    if (failFast && isFailure(pass, next)) failed ??= key;
  }
  return instancesChanged;
}

const endedBy = (id: string): Ending => ({
  reason: "InstanceFailed",
  message: `job ${id} failed, so fail-fast cancelled the other instances`,
});
