/**
 * A reference interpreter for workflows. It is written from the manual, and must not import the controller's decisions.
 * The comment at the top of a file states the rules that are too detailed for the manual.
 */

import { type AttemptOutcome, endsScenario, type JobOutcome } from "../facts.ts";
import { type Program, workflowOf } from "../generator/program.ts";
import { type Attempt, runsOf, type Scenario, type ScenarioRun } from "../scenario.ts";
import { withPostSteps } from "./caches.ts";
import { defaultOutputs, mayApprove } from "./gate.ts";
import { hasCleanupJobsLeft, runWorkflow } from "./jobs.ts";
import { keepsPossiblyUndoneWork } from "./possibly-undone.ts";
import { applyRetry } from "./retry.ts";
import { brokenRule, type EarlierRun, followPlan, leaveOutUnselected } from "./reuse.ts";
import { applySkip } from "./skip.ts";
import {
  canStartWork,
  type Environment,
  type JobResult,
  newRunState,
  type RunState,
  reject,
  required,
  type StoredRun,
} from "./state.ts";
import { anyOf, type Task, Timeline, type Timing, type TimingOptions, toMs } from "./timeline.ts";
import { hasUnclearWork } from "./unclear-work.ts";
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
 * Returns one result that the manual allows. The paths that `timing` receives begin with the index of the attempt among
 * the attempts of all runs.
 */
export function interpret(scenario: Scenario, timing: Timing, options?: TimingOptions): Prediction {
  const prediction: Progress = { outcomes: [], durationMs: 0, applied: new Set(), highestAttempt: 1 };
  const newTimeline = () => {
    const index = prediction.outcomes.length;
    return new Timeline((path) => timing(`${index}/${path}`), options);
  };

  let previous: EarlierRun | undefined;
  for (const run of runsOf(scenario)) {
    previous = interpretRun(run, run.program.run.reuse && previous, prediction, newTimeline);
    if (endsScenario(prediction.outcomes.at(-1))) break;
  }

  return { ...prediction, stored: required(previous).run };
}

interface Progress {
  readonly outcomes: AttemptOutcome[];
  readonly applied: Set<string>;
  durationMs: number;
  highestAttempt: number;
}

/** Adds the attempts of one run to the prediction, and returns the state in which the run ends. */
function interpretRun(
  { attempts, number, ...written }: ScenarioRun,
  earlier: EarlierRun | undefined,
  prediction: Progress,
  newTimeline: () => Timeline,
): EarlierRun {
  const { outcomes, applied } = prediction;
  const add = (outcome: AttemptOutcome) => outcomes.push(number === 1 ? outcome : { ...outcome, run: number });
  if (number > 1) applied.add(`scenario: has a run ${number}`);

  const program = withPostSteps(written.program);
  const workflow = workflowOf(program);
  const inputs = resolveInputs(declarationsOf(workflow), program.run.inputs ?? {});
  let stored = newRunState(workflow, inputs, program.run.scheduledTime);
  stored.hasChangedInputs = earlier?.run.hasChangedInputs ?? false;

  const rule = brokenRule({ program, run: stored }, earlier);
  if (hasUnclearWork(written.program)) {
    applied.add("gate: work after it is unclear");
    add({ phase: "Rejected" });
  } else if (rule !== undefined) add(rejection(rule, applied));

  const commits = new Map<string, string>();
  for (const [index, attempt] of attempts.entries()) {
    if (endsScenario(outcomes.at(-1))) break;

    const { restartSuccessful, inputs = {} } = attempt.retry ?? {};
    const hasFailed = outcomes.findLast((outcome) => outcome.jobs)?.phase === "Failed";
    const canRetry = hasFailed || restartSuccessful || Object.keys(inputs).length > 0;
    const next = index === 0 ? stored : canRetry && nextAttempt(program, stored, attempt, applied);
    if (!next) {
      add({ phase: "RetryRejected" });
      continue;
    }

    if (earlier && index > 0) applied.add(`reuse: a Retry ${next.plan.decisions ? "after" : "before"} the plan`);

    if (next.plan.decisions === undefined) next.plan.hasComparison = false;

    stored = next;
    prediction.highestAttempt = Math.max(prediction.highestAttempt, stored.attempt);
    const time = newTimeline();
    const environment: Environment = {
      program,
      time,
      applied,
      commits,
      highestAttempt: prediction.highestAttempt,
      arePodsReplaced: time.after(attempt.replacePodsAtMs),
      answers: attempt.answers,
      groups: new Map(),
      executions: [],
    };
    add(runAttempt(environment, stored, attempt, earlier));
    prediction.durationMs = time.now;
  }

  return { program, run: stored, number };
}

function nextAttempt(program: Program, old: StoredRun, { retry = {}, skip }: Attempt, applied: Set<string>) {
  const next = skip ? applySkip(program, old, skip, applied) : applyRetry(program, old, retry, applied);
  if (next === undefined || !keepsPossiblyUndoneWork(old, next)) return next;
  if (!(skip ?? retry).ignoreCleanup) return reject(applied, "CleanupHasRun");

  applied.add("WorkflowAction: ignores a cleanup job");
  return next;
}

function rejection(rule: string, applied: Set<string>): AttemptOutcome {
  applied.add(`reuse: rejected, because ${rule}`);
  return { phase: "Rejected" };
}

function runAttempt(
  environment: Environment,
  stored: StoredRun,
  { actions = [] }: Attempt,
  earlier: EarlierRun | undefined,
): AttemptOutcome {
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
      yield time.actionLatency();
      applied.add(`run: ${action}`);
      switch (action) {
        case "Resume":
          resume(hasReviewedNothing);
          break;
        case "Suspend":
          isSuspended = true;
          break;
        case "Stop":
          if (!run.isStopping() && timeout) time.spawn(observeTimeout());
          shutdown ??= "Stopped";
          break;
        case "Terminate":
          shutdown = "Terminated";
          break;
        default:
          action satisfies never;
      }
    }
  }

  let keepsStopReason = false;
  function* observeTimeout(): Task {
    yield hasTimedOut;
    keepsStopReason = true;
    yield () => hasCleanupJobsLeft(run);
    keepsStopReason = false;
  }

  let outcome: AttemptOutcome = { phase: "Stuck" };
  let problem: string | undefined;
  function* prepare(state: RunState): Task<boolean> {
    if (earlier) problem = yield* followPlan(state, stored, earlier);

    leaveOutUnselected(state, stored, earlier !== undefined && stored.plan.decisions === undefined);
    return problem === undefined;
  }

  function* main(): Task {
    const { phase, outputs } = yield* runWorkflow(run, prepare);
    if (problem !== undefined) {
      outcome = rejection(problem, applied);
      return;
    }

    yield canStartWork(run);
    const reason = hasTimedOut() && !run.isTerminated() && !keepsStopReason ? "TimedOut" : shutdown;
    applied.add(`run: ends as ${reason ?? phase}`);
    outcome = {
      phase: reason ? "Failed" : phase,
      reason,
      outputs,
      executions,
      plan: stored.plan.decisions,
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

function listJob([id, result]: [string, JobResult]): [string, JobOutcome][] {
  const { phase, outputs, origin, steps = {}, instances = [] } = result;
  const job = {
    phase,
    outputs,
    origin,
    steps: Object.entries(steps).map(([name, step]) => ({ name, phase: step.phase })),
  };
  return [[id, job], ...instances.flatMap((instance, index) => listJob([`${id}.${index}`, instance]))];
}
