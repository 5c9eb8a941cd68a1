/**
 * A reference interpreter for workflows. It is written from the manual, and must not import the controller's decisions.
 */

import type { AttemptOutcome, JobOutcome } from "../facts.ts";
import type { Attempt, Scenario } from "../scenario.ts";
import { withPostSteps } from "./caches.ts";
import { defaultOutputs, mayApprove } from "./gate.ts";
import { hasCleanupJobsLeft, runWorkflow } from "./jobs.ts";
import { applyRetry } from "./retry.ts";
import { applySkip } from "./skip.ts";
import {
  canStartWork,
  type Environment,
  type JobResult,
  newRunState,
  type RunState,
  required,
  type StoredRun,
} from "./state.ts";
import { anyOf, type Task, Timeline, type Timing, type TimingOptions, toMs } from "./timeline.ts";
import { declarationsOf, resolveInputs } from "./values.ts";

export interface Prediction {
  readonly outcomes: readonly AttemptOutcome[];
  /** How long the last attempt takes. */
  readonly durationMs: number;
  /** The state of the run after its last attempt. */
  readonly stored: StoredRun;
  /** The rules of the manual that applied. */
  readonly applied: ReadonlySet<string>;
}

/**
 * Returns one result that the manual allows. The paths that `timing` receives begin with the index of the attempt.
 */
export function interpret(scenario: Scenario, timing: Timing, options?: TimingOptions): Prediction {
  const { attempts } = scenario;
  const program = withPostSteps(scenario.program);
  const { jobs, workflowRef, inputs = {} } = program.run;
  const workflow = jobs ? { jobs } : required(program.workflows[required(workflowRef).name]);
  let stored = newRunState(workflow, resolveInputs(declarationsOf(workflow), inputs), program.run.scheduledTime);
  const applied = new Set<string>();
  const outcomes: AttemptOutcome[] = [];
  const commits = new Map<string, string>();
  let durationMs = 0;
  for (const [index, attempt] of attempts.entries()) {
    const { retry = {}, skip } = attempt;
    const canRetry = retry.restartSuccessful || outcomes.findLast((outcome) => outcome.jobs)?.phase === "Failed";
    const next =
      index === 0
        ? stored
        : canRetry && (skip ? applySkip(program, stored, skip, applied) : applyRetry(program, stored, retry, applied));
    if (!next) {
      outcomes.push({ phase: "RetryRejected" });
      continue;
    }
    stored = next;
    const time = new Timeline((path) => timing(`${index}/${path}`), options);
    const outcome = runAttempt(
      {
        program,
        time,
        applied,
        commits,
        rootAttempt: stored.attempt,
        arePodsReplaced: time.after(attempt.replacePodsAtMs),
        answers: attempt.answers,
        groups: new Map(),
        executions: [],
      },
      stored,
      attempt,
    );
    outcomes.push(outcome);
    durationMs = time.now;
    if (outcome.phase === "Stuck") break;
  }
  return { outcomes, durationMs, stored, applied };
}

function runAttempt(environment: Environment, stored: StoredRun, { actions = [] }: Attempt): AttemptOutcome {
  const { time, applied, executions } = environment;
  const { timeout = stored.workflow.timeout, suspend = false, parallelism = Infinity } = environment.program.run;
  let isSuspended = suspend && stored.attempt === 1;
  let shutdown: "Stopped" | "Terminated" | undefined;
  const hasTimedOut = time.after(toMs(timeout));
  const run: RunState = {
    ...environment,
    ...stored,
    slots: { free: parallelism },
    hasTimedOut,
    isSuspended: () => isSuspended,
    isStopping: anyOf(hasTimedOut, () => shutdown !== undefined),
    isTerminated: () => shutdown === "Terminated",
  };
  function resume(hasReviewedNothing = false): void {
    const gates = hasReviewedNothing ? [] : [...run.waitingGates].filter((gate) => mayApprove(run, gate));
    if (!gates.every(defaultOutputs)) return;
    isSuspended = false;
    for (const gate of gates) gate.isResumed = true;
  }
  function* act(): Task {
    for (const { atMs, action, hasReviewedNothing } of actions) {
      yield time.after(Math.max(0, atMs - time.now));
      const endedJobs = run.jobs.size;
      yield anyOf(time.latency(), () => time.actsAtJobEnd && run.jobs.size > endedJobs);
      applied.add(`run: ${action}`);
      if (action === "Resume") resume(hasReviewedNothing);
      if (action === "Suspend") isSuspended = true;
      if (action === "Stop" && !run.isStopping() && timeout) time.spawn(observeTimeout());
      if (action === "Stop") shutdown ??= "Stopped";
      if (action === "Terminate") shutdown = "Terminated";
    }
  }
  let keepsStopReason = false;
  function* observeTimeout(): Task {
    yield hasTimedOut;
    keepsStopReason = !hasCleanupJobsLeft(run);
  }
  let outcome: AttemptOutcome = { phase: "Stuck" };
  function* main(): Task {
    const { phase, outputs } = yield* runWorkflow(run);
    yield canStartWork(run);
    const reason = hasTimedOut() && !run.isTerminated() && !keepsStopReason ? "TimedOut" : shutdown;
    applied.add(`run: ends as ${reason ?? phase}`);
    outcome = {
      phase: reason ? "Failed" : phase,
      reason,
      outputs,
      executions,
      jobs: Object.fromEntries([
        ...(run.git.job ? listJob(["source", run.git.job]) : []),
        ...[...run.jobs].flatMap(listJob),
      ]),
    };
  }
  time.spawn(act());
  time.complete(main());
  return outcome;
}

function listJob([id, { phase, outputs, steps = {}, instances = [] }]: [string, JobResult]): [string, JobOutcome][] {
  const job = { phase, outputs, steps: Object.entries(steps).map(([name, step]) => ({ name, phase: step.phase })) };
  return [[id, job], ...instances.flatMap((instance, index) => listJob([`${id}.${index}`, instance]))];
}
