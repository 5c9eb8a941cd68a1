import type { ConcurrencyStatus, JobStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import type { PassTime } from "#kube/pass-time.ts";
import { newJob } from "#machines/job/machine.ts";
import { hasFreeSlot, type Slots } from "#machines/job/start.ts";
import { jobMatrixStatus } from "#machines/job-matrix/machine.ts";
import type { Work } from "#util/work.ts";
import { instanceKey } from "#workflows/matrix.ts";
import type { JobPlan, RunValues, StrategyPlan, WorkflowPlan } from "#workflows/plan.ts";
import { type Instance, limitsOf, memberOf } from "#workflows/values.ts";
import { type GroupMemberships, whySuperseded } from "../concurrency/memberships.ts";
import type { Seen } from "../run/observed-state.ts";
import { observeEnding } from "../run/observers.ts";
import { Budget } from "../status/budget.ts";
import { type AnyJobEffect, reconcileJob } from "./advance.ts";
import { type Backlog, backlogOf, currentRunName } from "./backlog.ts";
import { headOf, type JobContext, valuesOf } from "./context.ts";
import { instancesIn, newInstance } from "./instances.ts";
import { matrixSeen, requestToInstances, settleMatrix } from "./observe-matrix.ts";
import { cancelFacts, type Ending } from "./observe-start.ts";

export type EffectOfJob = AnyJobEffect & { readonly job: string };

/** One pass over the jobs of a run. */
export interface Pass extends PassTime {
  readonly memberships: GroupMemberships;
  readonly seen: Seen;
  readonly plan: WorkflowPlan;
  readonly values: RunValues;
  readonly ending: Ending | undefined;
  readonly isSuspended: boolean;
  readonly isAboutToEnd: boolean;
  /** All jobs, with the changes that the pass has made so far. */
  readonly jobs: Record<string, JobStatus>;
  readonly budget: Budget;
  readonly add: (effect: EffectOfJob) => void;
  /** The number of running jobs. Each matrix instance counts separately. */
  running: number;
  /** The number of jobs that are not running, but have reserved a slot by joining their concurrency group. */
  reserved: number;
  readonly backlog: Backlog;
}

/**
 * Returns the jobs after this pass, or the same object if none has changed. Jobs are processed in dependency order, so
 * everything that becomes possible happens in this pass.
 */
export function* advanceJobs(
  over: Pick<Pass, "seen" | "plan" | "memberships" | "ending" | keyof PassTime | "add">,
  status: WorkflowRunStatus,
): Work<Record<string, JobStatus>> {
  const before = status.jobs ?? {};
  const { seen, plan } = over;
  const pass: Pass = {
    ...over,
    // Cleanup jobs must see `run.reason` even if the run began to stop in this pass.
    values: valuesOf(over.ending ? { ...seen, run: { ...seen.run, status } } : seen),
    // A stopping run does not wait. Shutdown overrides suspension, including the suspension of an ancestor.
    isSuspended: status.phase !== "Stopping" && (status.phase === "Suspended" || seen.heldBy !== undefined),
    isAboutToEnd: observeEnding(seen, status, over) !== undefined,
    jobs: { ...before },
    budget: new Budget(seen.run.status),
    running: Object.values(before).filter(occupiesSlot).length,
    reserved: Object.entries(before).filter(([id, job]) => reservesSlot(over, id, job)).length,
    backlog: yield* backlogOf(seen, Object.values(before), over),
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

/** Whether a job occupies a slot under `spec.parallelism`. */
const occupiesSlot = ({ phase, instances }: JobStatus): boolean =>
  instances === undefined && (phase === "Running" || phase === "Suspended" || phase === "Stopping");

/** Without its slot, a job could hold a group while the job that has the slot waits for that group. */
const reservesSlot = ({ memberships }: Pick<Pass, "memberships">, id: string, { phase }: JobStatus): boolean =>
  (phase === "Waiting" || phase === "Queued") && memberships.of(id) !== undefined;

interface InstanceOf {
  readonly instance?: Instance;
  /** The reason why the job must end, other than the end of the run. */
  readonly ending?: Ending | undefined;
  readonly instances?: Slots["instances"];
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
  const ending = cancelFacts(context, pass.ending, of.ending ?? supersededAt(membership, old));
  const { budget, isAboutToEnd, isSuspended, running, seen } = pass;
  const hadReserved = reservesSlot(pass, id, old);
  const slots = {
    jobs: { running: hadReserved ? running : running + pass.reserved, limit: seen.run.spec.parallelism },
    instances: of.instances,
    isSuspended,
    isAboutToEnd,
  };
  const passContext = { stored: memberOf(seen.run.status?.jobs, id), ending, slots, budget, backlog: pass.backlog };
  const next = reconcileJob(context, old, passContext, (effect) => {
    if (effect.type !== "joinGroup") pass.add({ ...effect, job: id });
    else if (job.concurrency && hasFreeSlot(slots))
      pass.memberships.join(id, job.concurrency, headOf(context), pass.now);
  });
  pass.reserved += Number(reservesSlot(pass, id, next)) - Number(hadReserved);
  // A job whose concurrency settings are invalid fails at once, so that the jobs after it can advance in this pass.
  if (membership === undefined && pass.memberships.of(id)?.phase === "Cancelled") return advanceOne(pass, job, of);
  if (next === old) return false;
  pass.running += Number(occupiesSlot(next)) - Number(occupiesSlot(old));
  if (!occupiesSlot(old) && currentRunName(next) !== undefined) pass.backlog.inTransit++;
  pass.jobs[id] = next;
  return true;
}

/** A job that is still waiting for its turn fails with CANNOT_START instead. */
function supersededAt(membership: ConcurrencyStatus | undefined, job: JobStatus): Ending | undefined {
  const message = whySuperseded(membership);
  return message !== undefined && job.phase !== "Waiting" ? { reason: "Superseded", message } : undefined;
}

const contextOf = (
  { seen, plan, jobs, values, ending, isSuspended, now, hasPassed }: Pass,
  job: JobPlan,
): JobContext => ({
  seen,
  plan,
  job,
  jobs,
  values,
  isSuspended,
  isStopping: ending?.hasCleanupJobs === true,
  isTerminating: ending?.reason === "Terminated",
  now,
  hasPassed,
});

/** Advances a matrix job and its instances. */
function* advanceMatrix(pass: Pass, job: JobPlan, strategy: StrategyPlan): Work<boolean> {
  const jobChanged = advanceGroup(pass, job, strategy);
  const { instances = 0, phase } = memberOf(pass.jobs, job.id) ?? newJob();
  if (phase !== "Running") return jobChanged;
  const instancesChanged = yield* advanceInstances(pass, job, strategy, instances);
  return (instancesChanged && advanceGroup(pass, job, strategy)) || instancesChanged || jobChanged;
}

function advanceGroup(pass: Pass, job: JobPlan, strategy: StrategyPlan): boolean {
  const old = memberOf(pass.jobs, job.id) ?? newJob();
  if (hasEnded(old.phase)) return false;
  const context = contextOf(pass, job);
  const seen = matrixSeen({ context, ending: cancelFacts(context, pass.ending), budget: pass.budget }, strategy);
  const settled = settleMatrix(seen);
  if (!settled.changed) return false;
  const next = jobMatrixStatus(settled.snapshot);
  pass.jobs[job.id] = next;
  if (old.phase === "Waiting" && next.phase === "Running") {
    const known = seen.matrix();
    if (known.ok) for (const { key, values } of known.instances) pass.jobs[key] = newInstance(old, values);
  }
  return true;
}

function* advanceInstances(pass: Pass, job: JobPlan, strategy: StrategyPlan, total: number): Work<boolean> {
  const context = contextOf(pass, job);
  const { maxParallel = total } = limitsOf(job, context.values, headOf(context));
  let instancesChanged = false;
  const before = instancesIn(pass.jobs, job.id, total);
  // An instance that is waiting in its concurrency group counts. Otherwise instances would displace each other in the group.
  const counts = (id: string, status: JobStatus) => Number(occupiesSlot(status) || reservesSlot(pass, id, status));
  let running = before.filter((instance) => counts(...instance)).length;
  const matrix = matrixSeen({ context, ending: undefined, budget: pass.budget }, strategy);
  let ending: Ending | undefined;
  // The matrix job's statechart sees each failure before the next instance can start.
  let isMatrixStale = true;
  for (let index = 0; index < total; index++) {
    const key = instanceKey(job.id, index);
    const old = memberOf(pass.jobs, key) ?? newJob();
    if (hasEnded(old.phase)) continue;
    if (isMatrixStale) ending ??= requestToInstances(matrix);
    const instance = { job: job.id, index, total, values: { ...(old.matrix as object | undefined) } };
    yield;
    running -= counts(key, old);
    if (advanceOne(pass, { ...job, id: key }, { instance, ending, instances: { running, limit: maxParallel } }))
      instancesChanged = true;
    const next = pass.jobs[key] ?? old;
    running += counts(key, next);
    isMatrixStale = next.phase === "Failed";
  }
  return instancesChanged;
}
