/** One attempt of a job, which runs steps, a Batch or a called Workflow. */

import type { JobBatch, JobSpec } from "#api/kinds/job.ts";
import { failsAlways } from "#test/simulation/item-worker.ts";
import { jsonEqual } from "#util/json.ts";
import { describeExecution, describePackages, sourceFile } from "../facts.ts";
import { filesOf } from "../source-files.ts";
import { renderEnv } from "./env.ts";
import { type Contexts, renderAll, type Strings, tryEvaluate } from "./expressions.ts";
import { argumentsOf } from "./passed-artifacts.ts";
import { downloadsOf, findDownloads } from "./script.ts";
import { canStartWork, type JobResult, newRunState, type RunState, required, type Workspace } from "./state.ts";
import { runSteps } from "./steps.ts";
import { allOf, anyOf, type Predicate, type Task, timeoutOf } from "./timeline.ts";
import { undoesOf } from "./undone.ts";
import { declarationsOf, resolveInputs, withOutputs } from "./values.ts";

/** A job, or one instance of a matrix. */
export interface Instance {
  readonly run: RunState;
  readonly job: JobSpec;
  readonly key: string;
  /** The slots of `parallelism` and `max-parallel`. */
  readonly limits: readonly { free: number }[];
  readonly contexts: Contexts;
  readonly isCancelled: Predicate;
  /** Another instance has triggered `fail-fast`, so no attempt starts. */
  readonly isHeld: Predicate;
  /** Records that an attempt is queued, and returns its `job.attempt`. */
  countAttempt(failures: number): number;
}

/**
 * A job fails without an attempt if a value or an artifact that it needs is missing, if a request is not a quantity,
 * or if its list of items is empty without `allow-empty`.
 */
export function hasInputs({ run, job, contexts }: Pick<Instance, "run" | "job" | "contexts">): boolean {
  if (job.batch && itemsOf(job.batch).length === 0 && !job.batch["allow-empty"]) return false;

  const downloads = downloadsOf(job);
  const requests = tryEvaluate(() => Object.values(renderAll(job.resources?.requests, contexts)));
  if (!requests?.every((amount) => /^[\d.]+(Gi)?$/.test(amount))) return false;
  return (
    tryEvaluate(() => [
      findDownloads(run, downloads),
      renderEnv(job.env, contexts),
      argumentsOf(run, job, contexts),
    ]) !== undefined
  );
}

type RunWorkflow = (run: RunState) => Task<JobResult>;

export function* runAttempt(instance: Instance, attempt: number, runWorkflow: RunWorkflow): Task<JobResult> {
  const { run, job, contexts, isCancelled } = instance;
  if (createsChild(instance)) {
    // The job starts before its Batch or child run is created, and a cancellation can come in between.
    yield anyOf(isCancelled, run.time.possibleLatency(1));
    if (isCancelled()) return { phase: "Cancelled" };
  }

  if (job.uses !== undefined) return yield* runCall(instance, job.uses, runWorkflow);

  const env = renderEnv({ ...run.workflow.env, ...job.env }, contexts);
  if (job.batch) return yield* runBatch(instance, job.batch, env);

  const kept = run.continuedJobs.get(instance.key);
  run.continuedJobs.delete(instance.key);
  const workspace: Workspace = kept?.workspace ?? {
    variables: {},
    artifacts: {},
    files: initialFiles(run, job),
    packages: packagesOf(run, job),
    isPodStarting: job.isolation === "Pod",
  };
  const hasTimedOut = run.time.timeout(timeoutOf(job));
  run.isWindingDown.set(instance.key, anyOf(isCancelled, hasTimedOut));
  const scope = {
    run,
    workspace,
    attempt,
    contexts,
    env,
    stepEnv: [],
    undoes: undoesOf(job),
    downloads: [],
    isCancelled,
    hasTimedOut,
  };
  const result = yield* runSteps({ ...scope, isAborted: run.isTerminated }, job.steps ?? [], kept?.steps);
  if (hasTimedOut()) run.applied.add("job: times out");
  if (job.isolation === "Pod") run.applied.add("job: is isolated");
  return {
    ...result,
    ...withOutputs(result.phase, job.outputs, result.contexts),
    workspace,
    artifacts: workspace.artifacts,
    opened: hasTimedOut() ? undefined : workspace.opened,
    hasTimedOut: hasTimedOut(),
  };
}

/** A job gets the source of its own Workflow, and never the source of a caller. */
function initialFiles({ workflow, git, applied }: RunState, job: JobSpec): Strings {
  const { path } = workflow.source ?? {};
  const content = path === undefined ? git.commit : filesOf(path)[sourceFile];
  if (content === undefined || job.source === "none") return {};

  applied.add("job: starts with the source");
  return { [sourceFile]: content };
}

const packagesOf = ({ workflow }: RunState, job: JobSpec): string[] =>
  workflow.source?.install !== undefined && job.source === undefined ? [describePackages(workflow.source.install)] : [];

const createsChild = ({ run, job, key }: Instance): boolean =>
  (job.uses !== undefined || job.batch !== undefined) && !run.continuedCalls.has(key) && !run.continuedBatches.has(key);

function* runCall(
  { run, job, key, contexts, isCancelled }: Instance,
  name: string,
  runWorkflow: RunWorkflow,
): Task<JobResult> {
  const workflow = required(run.program.workflows[name]);
  const args = argumentsOf(run, job, contexts);
  run.applied.add("job: calls a Workflow");
  function* propagateStop(): Task {
    yield isCancelled;
    yield run.time.actionLatency();
  }

  const timeoutMs = timeoutOf(workflow);
  const hasTimedOut = run.time.after(timeoutMs && timeoutMs + run.time.drawLatency(1));
  const fresh = newRunState(workflow, resolveInputs(declarationsOf(workflow), args), run.scheduledTime);
  const { next = fresh } = run.continuedCalls.get(key) ?? {};
  run.continuedCalls.delete(key);
  const called = jsonEqual(next.inputs, fresh.inputs) ? next : fresh;
  if (called !== fresh) run.applied.add("Retry: continues a called Workflow");

  const isStoppedByCaller = run.time.spawn(propagateStop());
  const result = yield* runWorkflow({
    ...run,
    ...called,
    // A Stop ends the caller's suspension, but a cancelled call stays suspended until the Stop has reached it.
    isSuspended: () => run.isSuspended() && (isCancelled() || !run.isStopping()),
    isStopping: anyOf(hasTimedOut, isStoppedByCaller),
    hasTimedOut: anyOf(hasTimedOut, allOf(isStoppedByCaller, run.hasTimedOut)),
    hasChangedInputs: run.hasChangedInputs,
  });
  if (hasTimedOut()) run.applied.add("job: its called Workflow times out");

  yield run.time.latency();
  if (isCancelled()) return { ...result, called, phase: "Cancelled", isSuperseded: false };
  if (result.isSuperseded) run.applied.add("job: its called work is replaced");
  return { ...result, called, ...(result.isSuperseded && { phase: "Cancelled" }) };
}

function itemsOf({ itemsFrom, items, completions = 0 }: JobBatch): readonly string[] {
  // Every generated artifact with items has the same three.
  if (itemsFrom) return ["1", "2", "3"];
  return items?.match(/\d+/g) ?? Array.from({ length: completions }, (_, index) => `${index}`);
}

function* runBatch({ run, job, key, isCancelled }: Instance, batch: JobBatch, env: Strings): Task<JobResult> {
  const items = itemsOf(batch);
  const isContinued = run.continuedBatches.delete(key);
  run.applied.add(isContinued ? "Retry: continues a Batch" : "job: runs a Batch");
  const downloads = sourceFile in initialFiles(run, job) ? ["source"] : [];
  downloads.push(...packagesOf(run, job));
  if (!isContinued) run.executions.push(describeExecution(env.SAW ?? "", downloads));

  yield anyOf(isCancelled, run.time.latency(20));
  if (!canStartWork(run)() && run.time.drawHasItemsLeft()) {
    run.applied.add("job: a suspension holds its Batch");
    yield anyOf(isCancelled, canStartWork(run));
    yield anyOf(isCancelled, run.time.latency(20));
  }

  const finished = isCancelled() ? run.time.drawFinished(items) : items;
  // The simulated items open no file.
  const opened = finished.length > 0 ? [] : undefined;
  const failed = finished.filter(failsAlways).length;
  const outputs = { succeeded: `${finished.length - failed}`, failed: `${failed}` };
  return { phase: isCancelled() ? "Cancelled" : failed > 0 ? "Failed" : "Succeeded", outputs, hasBatch: true, opened };
}
