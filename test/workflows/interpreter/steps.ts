import type { StepSpec } from "#api/kinds/job.ts";
import { isBuiltIn } from "./caches.ts";
import { addedCleanupMs, cleanupLimit } from "./cleanup.ts";
import { renderEnv } from "./env.ts";
import {
  type Contexts,
  evaluateIf,
  hasStatusFunction,
  holds,
  render,
  renderAll,
  type Status,
  tryEvaluate,
} from "./expressions.ts";
import { anyStepRan } from "./failed-step.ts";
import { runGate } from "./gate.ts";
import { findDownloads, runScript } from "./script.ts";
import {
  canStartWork,
  conclusionOf,
  type Phase,
  type Result,
  required,
  resultsContext,
  type StepScope,
} from "./state.ts";
import { anyOf, type Task, timeoutOf } from "./timeline.ts";
import { resolveInputs, withOutputs } from "./values.ts";

interface StepResult extends Result {
  /** Whether only a suspension kept the steps from ending, so that a later Stop had nothing to cancel. */
  readonly wasHeld?: boolean | undefined;
}

export interface StepsResult extends StepResult {
  readonly steps: Readonly<Record<string, Result>>;
  /** The contexts for the outputs of the job or Action. */
  readonly contexts: Contexts;
}

/** Runs the steps of a job or an Action in order, except for the steps that a Retry has kept. */
export function* runSteps(scope: StepScope, specs: readonly StepSpec[], kept: Result["steps"] = {}): Task<StepsResult> {
  const { run } = scope;
  const steps: Record<string, Result> = { ...kept };
  // The first cause for ending early determines the result.
  let ending: Phase | undefined;
  let ignoresStop = false;
  let lacksWorkspace = false;
  const isEnding = () => {
    if (ignoresStop) return false;

    ending ??= scope.hasTimedOut() ? "Failed" : scope.isCancelled() ? "Cancelled" : undefined;
    return ending !== undefined;
  };

  const limit = cleanupLimit(run, isEnding);
  const isAborted = anyOf(scope.isAborted, limit.hasPassed);
  const extendCleanup = (ms: number) => {
    limit.extend(ms);
    scope.extendCleanup?.(ms);
  };

  const hasFailed = () => Object.values(steps).some((step) => conclusionOf(step) === "failure");
  const status = (): Status => ({
    success: !isEnding() && !hasFailed(),
    failure: isEnding() ? ending === "Failed" : hasFailed(),
    cancelled: isEnding(),
  });
  const jobStatus = scope.jobStatus ?? (() => (status().failure ? "failure" : isEnding() ? "cancelled" : "success"));
  const contexts = (): Contexts => ({
    ...scope.contexts,
    steps: resultsContext(Object.entries(steps)),
    job: { attempt: scope.attempt, status: jobStatus() },
  });
  const summarize = (): StepsResult => {
    const isFinal = Object.values(steps).some((step) => step.isFinal);
    const first = Object.values(steps).find((step) => ["failure", "cancelled"].includes(conclusionOf(step)));
    const causes: Result["causes"] =
      first?.phase === "Failed" ? first.causes : [ending === "Failed" ? "Timeout" : "Other"];
    return {
      causes,
      hasEndedEarly: ending !== undefined,
      contexts: contexts(),
      phase: ending ?? (hasFailed() ? "Failed" : "Succeeded"),
      steps,
      isFinal,
    };
  };

  const skipIfExcluded = (step: StepSpec) => {
    const isExcluded = !holds(step.if, contexts(), status());
    const isInterrupted = isEnding() && !hasStatusFunction(step.if);
    if (isExcluded) steps[required(step.id)] = { phase: "Skipped", isInterrupted };
    return isExcluded;
  };

  // The next steps of a suspended run whose conditions are false with or without a Stop.
  const excludedWhileHeld = new Set<StepSpec>();
  for (const [index, step] of specs.entries()) {
    const earlier = kept[required(step.id)];
    const addedMs = addedCleanupMs(run, step);
    if (earlier && !earlier.isInterrupted) {
      if (earlier.phase !== "Skipped") extendCleanup(addedMs);

      continue;
    }

    noteExcluded(specs.slice(index));
    // If a suspension holds only steps that will be skipped, a Stop has nothing to cancel, but the timeout keeps
    // counting.
    if (yield* holdsNoWork(specs.slice(index))) {
      const hadTimedOut = isEnding();
      const finished = summarize();
      yield canStartWork(run);
      if (hadTimedOut || !scope.hasTimedOut()) return { ...finished, wasHeld: true };
    }

    const wasHeld = yield* runOrSkip(step, earlier, addedMs);
    // The Action was done before any Stop, so the job keeps its result too, unless another step would have run.
    if (wasHeld && !scope.hasTimedOut()) {
      ending = undefined;
      ignoresStop = true;
      if (specs.slice(index + 1).every(skipIfExcluded)) return summarize();

      ignoresStop = false;
    }
  }

  if (isAborted() && !run.isTerminated()) run.applied.add("step: the time for cleanup ends");
  return summarize();

  /** Whether a suspension holds only steps that will be skipped. A timeout during the suspension can cause that. */
  function* holdsNoWork(remaining: readonly StepSpec[]): Task<boolean> {
    const isHeld = () => !canStartWork(run)() && !scope.isCancelled();
    if (isHeld() && !remaining.every(skipIfExcluded)) yield anyOf(canStartWork(run), scope.hasTimedOut);
    return isHeld() && remaining.every(skipIfExcluded);
  }

  function noteExcluded(remaining: readonly StepSpec[]): void {
    if (canStartWork(run)() || isEnding()) return;

    for (const step of remaining) {
      if (hasStatusFunction(step.if) || holds(step.if, contexts(), status())) return;

      excludedWhileHeld.add(step);
    }
  }

  /** Records the result of a step. Returns whether it began before any Stop, and a suspension then held its result. */
  function* runOrSkip(step: StepSpec, earlier: Result | undefined, addedMs: number): Task<boolean> {
    const id = required(step.id);
    const isWanted = () => !isAborted() && holds(step.if, contexts(), status());
    const hasStarted = () => Object.values(steps).some(({ phase }) => phase !== "Skipped");
    const canCleanUp = () => !step.suspend && hasStarted() && !lacksWorkspace;
    const isSkipped = () => !isWanted() || (isEnding() && !canCleanUp());
    yield canStartWork(run);
    extendCleanup(addedMs);
    if (isSkipped()) {
      const isInterrupted = isEnding() && (isAborted() || !canCleanUp() || !hasStatusFunction(step.if));
      const isExcluded = excludedWhileHeld.has(step) && ending === "Cancelled";
      steps[id] = { ...earlier, phase: "Skipped", isInterrupted: isInterrupted && !isExcluded };
      extendCleanup(-addedMs);
      return false;
    }

    if (!status().success) run.applied.add(isEnding() ? "step: cleans up" : "step: runs after a failure");

    const isCancelled = () => isEnding() && !isWanted();
    const hasTimedOut = () => isCancelled() && ending === "Failed";
    const wasEnding = isEnding();
    const startedAt = run.time.now;
    const result: StepResult = step.suspend
      ? yield* runGate(run, id, step.suspend, isEnding)
      : yield* runStep(
          { ...scope, contexts: contexts(), jobStatus, isCancelled, hasTimedOut, isAborted, extendCleanup },
          step,
          earlier?.steps,
        );

    // A job that is cancelled at the moment when it begins with a gate has not created its workspace.
    const isFirstOfJob = scope.jobStatus === undefined && !hasStarted();
    lacksWorkspace ||= isFirstOfJob && step.suspend !== undefined && isEnding() && run.time.now === startedAt;

    steps[id] = { ...result, isTolerated: render(step["continue-on-error"], contexts()) === "true" };
    if (result.phase === "Failed" && steps[id].isTolerated) run.applied.add("step: continue-on-error");
    return result.wasHeld === true && !wasEnding;
  }
}

function* runStep(outer: StepScope, step: StepSpec, kept: Result["steps"]): Task<StepResult> {
  if (tryEvaluate(() => evaluateIf(step.if, outer.contexts)) === undefined) return { phase: "Failed" };

  const scope = tryEvaluate(() => ({
    ...outer,
    env: { ...outer.env, ...renderEnv(step.env, outer.contexts) },
    stepEnv: [...outer.stepEnv, ...Object.keys(step.env ?? {})],
    downloads: step.artifacts ? findDownloads(outer.run, step.artifacts, outer.undoes) : outer.downloads,
  }));
  if (scope === undefined) return { phase: "Failed" };
  return yield* step.uses === undefined || isBuiltIn(step) ? runScript(scope, step) : runAction(scope, step, kept);
}

function* runAction(scope: StepScope, step: StepSpec, kept: Result["steps"]): Task<StepResult> {
  const { run } = scope;
  const action = required(run.program.actions[required(step.uses)]);
  const args = tryEvaluate(() => renderAll(step.with, scope.contexts));
  if (args === undefined) return { phase: "Failed" };

  const contexts = { run: scope.contexts.run, inputs: resolveInputs(action, args) };
  const env = { ...scope.env, ...renderEnv(action.env, contexts) };
  const timeout = run.time.timeout(timeoutOf(step));
  let wasCancelled = false;
  const hasTimedOut = () => {
    wasCancelled ||= !timeout() && scope.isCancelled();
    return timeout() || scope.hasTimedOut();
  };

  // If a Retry continues within the Action, a kept step has already put the artifacts into the workspace.
  const downloads = anyStepRan(kept) ? [] : scope.downloads;
  const result = yield* runSteps({ ...scope, contexts, env, downloads, hasTimedOut }, action.steps, kept);
  run.applied.add(timeout() ? "Action: times out" : "Action: runs");
  const { phase, wasHeld } = result;
  return { ...result, ...withOutputs(wasCancelled && !wasHeld ? "Cancelled" : phase, action.outputs, result.contexts) };
}
