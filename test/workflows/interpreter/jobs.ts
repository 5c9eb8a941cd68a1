/**
 * Follows "Conditions" and "Matrix jobs" in docs/concepts/workflows.md, "Cleanup" in docs/reference/workflow-rules.md,
 * and these rules, which the manual omits:
 *
 * - A job fails if its matrix cannot be evaluated. Its `continue-on-error` applies, and is evaluated without `matrix`.
 * - With `fail-fast`, no instance starts after one has failed.
 * - A stopped run fails even if all of its jobs succeeded. If it then times out, its reason becomes `TimedOut` if a
 *   cleanup job or a called Workflow remains, and stays `Stopped` if only cleanup steps remain.
 */
import type { JobSpec } from "#api/kinds/job.ts";
import { cleanupLimit, declaredMs } from "./cleanup.ts";
import { type Contexts, hasStatusFunction, holds, render, tryEvaluate } from "./expressions.ts";
import { fetchSource, lacksSource } from "./git.ts";
import { joinGroup } from "./groups.ts";
import { withArtifactOutputs } from "./passed-artifacts.ts";
import {
  canStartWork,
  conclusionOf,
  dependenciesOf,
  followsReplacedJob,
  instanceKey,
  isDue,
  isUnfinished,
  type JobResult,
  jobStatus,
  type Phase,
  type RunState,
  required,
  retryApplies,
  runContexts,
  wasReplaced,
} from "./state.ts";
import { allOf, anyOf, backoffOf, never, type Task } from "./timeline.ts";
import { declarationsOf, expandMatrix, withOutputs } from "./values.ts";
import { hasInputs, type Instance, runAttempt } from "./work.ts";

const interrupted: JobResult = { phase: "Skipped", isInterrupted: true };

/** A job that does not start leaves what a Retry has kept for the next Retry. */
const unusedWork = (run: RunState, key: string) => ({
  ...run.continuedJobs.get(key),
  called: run.continuedCalls.get(key)?.last,
});

/**
 * Runs the jobs that have no result yet.
 *
 * @param prepare runs after the source has been fetched, and returns whether jobs may start
 */
export function* runWorkflow(state: RunState, prepare?: (run: RunState) => Task<boolean>): Task<JobResult> {
  const { workflow, jobs, time } = state;
  yield time.latency();
  const member = joinGroup(state, workflow.concurrency);
  let isReplacedFirst = false;
  const isStopping = () => {
    isReplacedFirst ||= member.isReplaced && !state.isStopping();
    return isReplacedFirst || state.isStopping();
  };

  const run = { ...state, isStopping };
  if (workflow.concurrency) yield time.latency();

  yield anyOf(member.hasTurn, run.isStopping);
  const hasTurn = member.hasTurn();
  yield* fetchSource(run);
  const isPrepared = prepare === undefined || (yield* prepare(run));
  function* finish(id: string, job: JobSpec): Task {
    if (jobs.has(id)) return;

    const lastAttempt = run.attempts.get(id);
    if (lastAttempt !== undefined) run.attempts.set(id, lastAttempt + 1);

    const result = hasTurn && isPrepared ? yield* runJob(run, id, job) : interrupted;
    jobs.set(id, {
      ...unusedWork(run, instanceKey(id)),
      ...result,
      runAttempt: run.attempt,
    });
    time.noteJobEnd();
  }

  yield allOf(...Object.entries(workflow.jobs).map(([id, job]) => time.spawn(finish(id, job))));
  member.leave();
  const results = [...jobs.values(), ...(run.git.job ? [run.git.job] : [])];
  const phase = run.isStopping() || results.some(isUnfinished) ? "Failed" : "Succeeded";
  const isFinal = member.isReplaced || results.some((job) => job.isFinal);
  const failed = results.flatMap((job) => job.instances ?? job).filter((job) => conclusionOf(job) === "failure");
  const causes = failed.length > 0 ? failed.flatMap((job) => job.causes ?? ("Other" as const)) : undefined;
  return {
    causes,
    ...withArtifactOutputs(run, withOutputs(phase, declarationsOf(workflow).outputs, runContexts(run))),
    // A run of selected jobs need not have all outputs.
    ...(prepare && run.program.run.onlyJobs && { phase }),
    isFinal,
    isSuperseded:
      !results.some((job) => [job, ...(job.instances ?? [])].some((each) => conclusionOf(each) === "failure")) &&
      (isReplacedFirst || (!run.isStopping() && results.some(wasReplaced))),
  };
}

/** Reports whether a stopped run still has a called Workflow, or a job that is not stopping and may run. */
export function hasCleanupJobsLeft(run: RunState): boolean {
  return Object.entries(run.workflow.jobs).some(([id, job]) => {
    if (run.jobs.has(id)) return false;
    if (!dependenciesOf(run.workflow, id).every((need) => run.jobs.has(need))) return hasStatusFunction(job.if);

    const instances = [...run.isWindingDown].filter(([key]) => key.startsWith(`${id} `));
    if (instances.length === 0) return holds(job.if, runContexts(run), jobStatus(run, id, true));
    return instances.some(([, isWindingDown]) => !isWindingDown());
  });
}

function* runJob(run: RunState, id: string, job: JobSpec): Task<JobResult> {
  yield () => dependenciesOf(run.workflow, id).every((need) => run.jobs.has(need));
  const contexts = runContexts(run);
  const holdsNormally = isDue(run, id);
  if (hasStatusFunction(job.if) && followsReplacedJob(run, id)) run.applied.add("job: follows a replaced job");

  const runsNormally = holdsNormally || run.startedMatrices.has(id);
  const runsAfterStop = holds(job.if, contexts, jobStatus(run, id, true));
  const isCancelled = anyOf(
    run.isTerminated,
    () => run.isStopping() && !runsAfterStop,
    declaredMs(run, job) > 0 ? never : cleanupLimit(run, run.hasTimedOut).hasPassed,
  );
  // Only a job with steps waits for a Resume before its inputs are resolved, because that creates its workspace.
  const failsAtOnce =
    job.steps === undefined && !job.strategy && !job.concurrency && !hasInputs({ run, job, contexts });
  if (runsNormally && !job.strategy && !failsAtOnce) yield canStartWork(run);

  const ignoresCondition = run.isTerminated() || !hasStatusFunction(job.if);
  if (isCancelled()) return { phase: "Skipped", isInterrupted: runsNormally || ignoresCondition };
  if (!run.isStopping() && !runsNormally) return { phase: "Skipped" };
  if (run.isStopping()) run.applied.add(`job: cleans up after ${run.hasTimedOut() ? "the run's timeout" : "a Stop"}`);

  const firstAttempt = run.attempts.get(id) ?? 1;
  const countAttempt = (failures: number) => {
    run.attempts.set(id, Math.max(run.attempts.get(id) ?? 0, firstAttempt + failures));
    return firstAttempt + failures;
  };

  const key = instanceKey(id);
  const instance = { run, job, countAttempt, key, contexts, isCancelled, isHeld: never, limits: [run.slots] };
  const result = job.strategy ? yield* runMatrix(instance, id) : yield* runInstance(instance);
  return { ...result, ranForStop: !holdsNormally && runsAfterStop };
}

function* runMatrix(whole: Instance, id: string): Task<JobResult> {
  const { run, job } = whole;
  const { "fail-fast": failsFast = true, "max-parallel": limit = Infinity } = job.strategy ?? {};
  const combinations = tryEvaluate(() => expandMatrix(job, whole.contexts));
  if (combinations === undefined || lacksSource(run, job))
    return { phase: "Failed", isTolerated: continuesOnError(whole) };

  const results = combinations.map((matrix) => run.keptInstances.get(instanceKey(id, matrix)));
  const limits = [run.slots, { free: limit }];
  if (combinations.length === 0) {
    run.applied.add("matrix: is empty");
    return { phase: "Succeeded", isEmptyMatrix: true };
  }

  whole.countAttempt(0);
  let hasFailed = false;
  const isHeld = () => failsFast && hasFailed;
  let hasCancelledOthers = false;
  /** Whether fail-fast came before any other request to stop. */
  let failedFast = false;
  let isFailureSeen: (() => boolean) | undefined;
  const isCancelled = anyOf(whole.isCancelled, () => hasCancelledOthers);
  function* finish(matrix: Contexts, index: number): Task {
    if (results[index]) return;

    const contexts = { ...whole.contexts, matrix, strategy: { "job-index": index, "job-total": results.length } };
    run.applied.add(index < limit ? "matrix: runs" : "matrix: max-parallel");
    const key = instanceKey(id, matrix);
    // Like a job with steps, such an instance waits for a Resume before its inputs are resolved.
    if (job.steps !== undefined) yield anyOf(isCancelled, canStartWork(run));

    const result = yield* runInstance({ ...whole, key, contexts, isCancelled, isHeld, limits });
    run.time.noteJobEnd();
    const isFailFastVictim = failedFast && !wasReplaced(result) && ["Cancelled", "Skipped"].includes(result.phase);
    if (isHeld()) run.applied.add("matrix: fail-fast");

    const isFailure = conclusionOf(result) === "failure";
    hasFailed ||= isFailure;
    if (failsFast && isFailure) {
      // Instances that run side by side can fail together, before fail-fast has cancelled any of them.
      isFailureSeen ??= run.time.possibleLatency(6);
      yield isFailureSeen;
      hasCancelledOthers = true;
      failedFast ||= !whole.isCancelled();
    }

    results[index] = { ...unusedWork(run, key), ...result, matrix, isFailFastVictim, runAttempt: run.attempt };
  }

  yield allOf(...combinations.map((matrix, index) => run.time.spawn(finish(matrix, index))));
  const instances = results.map(required);
  const phase = matrixPhase(instances, whole.isCancelled() || run.hasTimedOut());
  // As on GitHub, the last value that is not empty wins.
  const values = instances.flatMap((instance) => Object.entries(instance.outputs ?? {}));
  const outputs = Object.fromEntries([...values, ...values.filter(([, value]) => value !== "")]);
  const isFinal = instances.some((instance) => instance.isFinal);
  return { phase, instances, outputs, isFinal, isSuperseded: instances.some(wasReplaced) };
}

function matrixPhase(instances: readonly JobResult[], isStopped: boolean): Phase {
  const unfinished = instances.filter(isUnfinished);
  if (unfinished.length === 0) return "Succeeded";

  const hasFailed = unfinished.some((instance) => conclusionOf(instance) === "failure");
  return (isStopped || unfinished.some(wasReplaced)) && !hasFailed ? "Cancelled" : "Failed";
}

const continuesOnError = ({ job, contexts }: Instance): boolean =>
  render(job["continue-on-error"], contexts) === "true";

function* runInstance(instance: Instance): Task<JobResult> {
  const { run, job } = instance;
  markQueued(instance);
  const result = yield* job.concurrency
    ? withSlot(instance, runInGroup({ ...instance, limits: [] }))
    : runAttempts(instance);
  run.isWindingDown.set(instance.key, () => true);

  const isTolerated = result.phase === "Failed" && continuesOnError(instance);
  if (isTolerated) run.applied.add("job: continue-on-error");
  return { ...result, isTolerated };
}

/** A called Workflow can have cleanup jobs, so a cancelled call has more than cleanup steps left. */
function markQueued({ run, job, key, isCancelled }: Instance): void {
  run.isWindingDown.set(key, job.uses === undefined ? isCancelled : never);
}

function* withSlot({ run, limits, isCancelled, isHeld }: Instance, work: Task<JobResult>): Task<JobResult> {
  const hasSlot = () => limits.every(({ free }) => free > 0);
  if (!hasSlot()) run.applied.add("job: waits for a slot");

  yield anyOf(
    isCancelled,
    allOf(canStartWork(run), hasSlot, () => !isHeld()),
  );
  if (isCancelled()) return interrupted;

  for (const limit of limits) limit.free--;
  const result = yield* work;

  for (const limit of limits) {
    if (limit === run.slots && Number.isFinite(limit.free)) run.time.spawn(releaseRunSlot(run));
    else limit.free++;
  }

  return result;
}

/** The dependents of the job that has ended can become ready before its slot is taken again. */
function* releaseRunSlot({ time, slots }: RunState): Task {
  yield time.possibleLatency(1);
  slots.free++;
}

function* runInGroup(instance: Instance): Task<JobResult> {
  const member = joinGroup(instance.run, instance.job.concurrency);
  let isSuperseded = false;
  const isCancelled = () => {
    isSuperseded ||= member.isReplaced && !instance.isCancelled();
    return isSuperseded || instance.isCancelled();
  };

  yield instance.run.time.latency();
  yield anyOf(isCancelled, () => member.hasTurn() && !instance.isHeld());
  const notStarted: JobResult = instance.isCancelled() ? interrupted : { phase: "Cancelled" };
  const result = isCancelled() ? notStarted : yield* runAttempts({ ...instance, isCancelled });
  member.leave();
  return member.isReplaced ? { ...result, isSuperseded: isSuperseded || !!result.isSuperseded, isFinal: true } : result;
}

function* runAttempts(instance: Instance): Task<JobResult> {
  const { run, job, isCancelled } = instance;
  if (!hasInputs(instance) || lacksSource(run, job)) return isCancelled() ? interrupted : { phase: "Failed" };

  for (let failures = 0; ; failures++) {
    const attempt = instance.countAttempt(failures);
    markQueued(instance);
    if (failures > 0) yield anyOf(isCancelled, run.time.after(backoffOf(job.retry, failures)));

    const result = yield* withSlot(instance, runLimitedAttempt(instance, attempt));
    if (result.isInterrupted && failures > 0) return { phase: "Cancelled" };
    if (result.phase !== "Failed" || failures + 1 >= (job.retry?.attempts ?? 1)) return result;

    // One reconcile can observe both the failure and a Stop. The job then stays failed.
    yield run.time.possibleLatency(1);
    if (isCancelled()) return result;
    if (!retryApplies(job.retry, result.causes)) {
      run.applied.add("job: retry does not select the failure");
      return result;
    }

    run.applied.add(result.isFinal ? "job: no retry after a decision" : "job: retry");
    if (result.isFinal) return result;
  }
}

/** If a job declares its time, each attempt has a separate limit after the run's timeout. */
function* runLimitedAttempt(instance: Instance, attempt: number): Task<JobResult> {
  const { run, job, isCancelled } = instance;
  const limit = cleanupLimit(run, run.hasTimedOut, declaredMs(run, job));
  return yield* runAttempt({ ...instance, isCancelled: anyOf(isCancelled, limit.hasPassed) }, attempt, runWorkflow);
}
