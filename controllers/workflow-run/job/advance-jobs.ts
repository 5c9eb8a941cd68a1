import type { JobStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { StopRequest } from "#machines/job/cancel.ts";
import { hasFreeSlot, type Slots } from "#machines/job/start.ts";
import { isActive } from "#machines/work/derive.ts";
import type { WorkflowRunEvent } from "#machines/workflow-run/machine.ts";
import { jsonEqual } from "#util/json.ts";
import type { Work } from "#util/work.ts";
import { instancesIn, newInstance } from "#workflows/matrix/instances.ts";
import type { JobPlan, WorkflowPlan } from "#workflows/plan.ts";
import { type Budget, growthOf } from "#workflows/runs/status-budget.ts";
import { limitsOf, memberOf } from "#workflows/values/values.ts";
import { GroupMemberships, holdsGroup, whySuperseded } from "../concurrency/memberships.ts";
import { type RunContext, valuesOf } from "../run/context.ts";
import { observeGitSources } from "../run/git-sources.ts";
import { observeEnding } from "../run/observers.ts";
import { type AnyJobEffect, advanceJob, advanceMatrixJob } from "./advance.ts";
import { type Backlog, backlogOf, currentRunName } from "./backlog.ts";
import { type JobContext, jobValuesOf, selectJob, sharedContext } from "./context.ts";
import { matrixOf } from "./observe-matrix.ts";
import { slotFacts } from "./observe-start.ts";
import { observeRunStop } from "./observe-stop.ts";

export type EffectOfJob = AnyJobEffect & { readonly job: string };

/** The results that accumulate while the jobs advance one after another. Only this file changes them. */
interface Accumulator {
  readonly shared: ReturnType<typeof sharedContext>;
  readonly jobs: Record<string, JobStatus>;
  readonly memberships: GroupMemberships;
  /** The run holds its concurrency group, or has none. */
  readonly isAdmitted: boolean;
  readonly slots: SlotUsage;
  readonly backlog: Backlog;
  readonly effects: EffectOfJob[];
  budget: Budget;
  changed: boolean;
}

/**
 * Advances the jobs in dependency order, as far as the run's concurrency group allows. Returns the event that reports
 * the changes to the run's statechart, if there are any.
 */
export function* advanceJobs(
  context: RunContext,
  plan: WorkflowPlan,
  status: WorkflowRunStatus,
): Work<{ readonly event?: WorkflowRunEvent; readonly effects: readonly EffectOfJob[] }> {
  const isStopping = status.phase === "Stopping";
  const superseded = whySuperseded(status.concurrency?.find(({ job }) => job === undefined));
  // The jobs wait until the run's statechart has handled SUPERSEDED.
  if (superseded !== undefined && !isStopping) return { effects: [] };

  const git = observeGitSources(context, plan, status);
  if (git !== undefined) {
    const { jobs = {}, concurrency = [] } = status;
    return { event: { type: "JOBS", jobs, concurrency, git }, effects: [] };
  }

  const result = yield* newAccumulator(context, plan, status);
  for (const id of result.isAdmitted || isStopping ? plan.order : []) {
    const job = plan.jobs.get(id);
    if (job === undefined || hasEnded(memberOf(result.jobs, id)?.phase)) continue;
    if (job.strategy === undefined) advanceInSlot(result, job, id);
    else yield* advanceMatrix(result, job);

    yield;
  }

  const { jobs, memberships, effects, changed } = result;
  const concurrency = memberships.remaining(jobs);
  if (!changed && jsonEqual(concurrency, status.concurrency ?? [])) return { effects };
  return { event: { type: "JOBS", jobs, concurrency }, effects };
}

/** Returns the state before the first job advances. */
export function* newAccumulator(context: RunContext, plan: WorkflowPlan, status: WorkflowRunStatus): Work<Accumulator> {
  const memberships = new GroupMemberships(status, context.groupEvents, context.root ?? context.run);
  if (plan.concurrency !== undefined && status.phase !== "Stopping")
    memberships.join(undefined, plan.concurrency, { ...valuesOf(context) }, context.now);

  const isAdmitted = plan.concurrency === undefined || holdsGroup(memberships.of());

  const shared = sharedContext(context, plan, status, observeRunStop(status, isAdmitted));
  return {
    shared: { ...shared, isRunAboutToEnd: observeEnding(context, status) !== undefined },
    jobs: { ...shared.jobs },
    memberships,
    isAdmitted,
    slots: new SlotUsage(Object.entries(shared.jobs), memberships),
    backlog: yield* backlogOf(context, Object.values(shared.jobs)),
    effects: [],
    budget: shared.runBudget,
    changed: false,
  };
}

interface MatrixLimits {
  readonly stop?: StopRequest | undefined;
  readonly instances?: Slots["instances"];
}

export function contextOf(
  result: Accumulator,
  job: JobPlan,
  id = job.id,
  { stop, instances }: MatrixLimits = {},
): JobContext {
  const { shared, jobs, budget, backlog, memberships, slots } = result;
  const running = slots.reserved.has(id) ? slots.running.size : slots.used;
  return {
    ...shared,
    ...selectJob(jobs, job, id),
    jobs,
    backlog,
    runBudget: budget,
    matrixStop: stop,
    membership: memberships.of(id),
    slots: { jobs: { running, limit: shared.run.spec.parallelism }, instances },
  };
}

function setJob(result: Accumulator, id: string, status: JobStatus): void {
  const old = memberOf(result.jobs, id);
  if (status === old) return;

  result.budget = result.budget.minus(growthOf(old, status));
  result.jobs[id] = status;
  result.changed = true;
}

/** Advances a job without a matrix, or a matrix instance. */
function advanceInSlot(result: Accumulator, job: JobPlan, id: string, matrix?: MatrixLimits): JobStatus {
  const { memberships, slots, backlog } = result;
  const context = contextOf(result, job, id, matrix);
  const { status, effects } = advanceJob(context);
  for (const effect of effects) {
    if (effect.type !== "joinGroup") result.effects.push({ ...effect, job: id });
    else if (job.concurrency && hasFreeSlot(slotFacts(context)))
      memberships.join(id, job.concurrency, jobValuesOf(context), context.now);
  }

  // A job whose concurrency settings are invalid fails at once, so that the jobs after it can advance in this
  // reconcile.
  if (context.membership === undefined && memberships.of(id)?.phase === "Cancelled")
    return advanceInSlot(result, job, id, matrix);
  if (!slots.running.has(id) && status !== context.jobStatus && currentRunName(status) !== undefined)
    backlog.inTransit++;

  slots.set(id, status);
  setJob(result, id, status);
  return status;
}

/** Returns the request that the statechart of a matrix job sends to its unfinished instances. */
export const matrixStopOf = (result: Accumulator, job: JobPlan): StopRequest | undefined =>
  advanceMatrixJob(contextOf(result, job)).effects[0]?.request;

/** Starts a matrix job, advances its instances, and ends the job once they have all finished. */
function* advanceMatrix(result: Accumulator, job: JobPlan): Work<void> {
  const context = contextOf(result, job);
  const { status, effects } = advanceMatrixJob(context);
  setJob(result, job.id, status);
  if (status.phase !== "Running") return;

  const matrix = context.jobStatus.phase === "Waiting" ? matrixOf(context) : undefined;
  if (matrix?.ok)
    for (const { key, values } of matrix.instances) setJob(result, key, newInstance(context.jobStatus, key, values));

  const instances = instancesIn(result.jobs, job.id, status.instances ?? 0);
  const { maxParallel: limit = instances.length } = limitsOf(job, context.values, jobValuesOf(context));
  const slots = new SlotUsage(instances, result.memberships);
  let stop = effects[0]?.request;
  for (const [id, { phase }] of instances) {
    if (hasEnded(phase)) continue;

    yield;
    slots.delete(id);
    const instance = advanceInSlot(result, job, id, { stop, instances: { running: slots.used, limit } });
    slots.set(id, instance);
    // The matrix job's statechart sees each failure before the next instance can start.
    if (instance.phase === "Failed") stop ??= matrixStopOf(result, job);
  }

  setJob(result, job.id, advanceMatrixJob(contextOf(result, job)).status);
}

/** Counts the jobs that use a slot under `spec.parallelism`, or the instances that use a slot under `max-parallel`. */
export class SlotUsage {
  readonly running = new Set<string>();
  /**
   * The jobs that have joined their concurrency group, but have not started. Without a slot, such a job could hold the
   * group while the job that has the slot waits for it, and the instances of a matrix would displace each other in the
   * group.
   */
  readonly reserved = new Set<string>();
  readonly #memberships: GroupMemberships;

  constructor(jobs: Iterable<readonly [string, JobStatus]>, memberships: GroupMemberships) {
    this.#memberships = memberships;
    for (const [id, status] of jobs) this.set(id, status);
  }

  get used(): number {
    return this.running.size + this.reserved.size;
  }

  set(id: string, status: JobStatus): void {
    this.delete(id);
    if (status.instances !== undefined || hasEnded(status.phase)) return;
    if (isActive(status)) this.running.add(id);
    else if (this.#memberships.of(id) !== undefined) this.reserved.add(id);
  }

  delete(id: string): void {
    this.running.delete(id);
    this.reserved.delete(id);
  }
}
