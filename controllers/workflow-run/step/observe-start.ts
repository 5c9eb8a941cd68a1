import { deadlineOf } from "#api/workflows/job-times.ts";
import { quotedStepName } from "#api/workflows/step-title.ts";
import { requestOnceReady } from "#machines/job/cancel.ts";
import type { StepStartFacts } from "#machines/step/start.ts";
import { isUnsuccessful } from "#machines/work/derive.ts";
import { clip } from "#util/text.ts";
import { isCacheSave, type StepPlan } from "#workflows/plan.ts";
import { shortMessage } from "#workflows/runs/status-budget.ts";
import { stepKind } from "#workflows/steps/kinds.ts";
import { evaluateFlag, evaluateIf, ifResult, progressOfSteps } from "../conditions.ts";
import { jobTimeoutMs } from "../job/context.ts";
import { actionDeadline } from "../job/observe-queue.ts";
import { cancelFacts } from "../job/observe-stop.ts";
import { whyFilesLost } from "../job/workspace.ts";
import { progressOfEnding, stopCause, stoppingAround } from "./cleanup.ts";
import type { StepContext } from "./context.ts";
import { outerValues, ownValues } from "./scope.ts";

/** Reports the state of the job and the value of `if` to a step whose predecessors have finished. */
export function observeStart(context: StepContext): StepStartFacts {
  const { scope, step } = context;
  const stopping = stoppingAround(context);
  const parent = stopCause(context);
  const { phase, reason, message = "" } = parent;
  const progress = stopping.length > 0 ? progressOfEnding(parent) : progressOfSteps(scope.steps);
  const evaluate = (plan: StepPlan) => evaluateIf(plan.if, () => outerValues(scope), progress);
  const result = evaluate(step);
  const isEnding = isAboutToEnd(context);
  const laterSteps = isEnding && step.if?.asksStatus ? scope.plans.slice(step.index + 1) : [];
  const failed = scope.steps.find(isUnsuccessful);
  return {
    ...ifResult(step.if, result),
    ...(!result.ok && continuedAtStart(context)),
    ...(isCacheSave(step) &&
      whyFilesLost(context) !== undefined && { value: false, message: "the job's files were lost" }),
    ...(failed && { failedStep: quotedStepName(failed) }),
    job: { phase, ...(reason !== undefined && { reason }), message: clip(message, shortMessage) },
    stopping,
    isAboutToEnd: isEnding,
    ...(laterSteps.map(evaluate).some((later) => !later.ok || later.holds) && { hasLaterWork: true }),
    isSuspended: context.isSuspended,
    isGate: stepKind(step.work).node === "Gate",
    now: context.now,
  };
}

/**
 * Whether the run, the job or the Action begins to stop later in this reconcile, once the results of its steps are
 * known.
 */
function isAboutToEnd(context: StepContext): boolean {
  const { isRunAboutToEnd, jobStatus, action, hasPassed } = context;
  if (isRunAboutToEnd) return true;
  if (action?.stepStatus.phase === "Running" && hasPassed(actionDeadline(action))) return true;
  if (jobStatus.phase !== "Running") return false;
  return (
    hasPassed(deadlineOf(jobStatus, jobTimeoutMs(context))) || requestOnceReady(cancelFacts(context)) !== undefined
  );
}

/** Evaluates `continue-on-error` for a step that cannot start. Its own variables may be what failed to evaluate. */
export function continuedAtStart({ scope, step }: StepContext): { readonly continued?: true } {
  const values = () => {
    const own = ownValues(scope, step);
    return own.ok ? own : outerValues(scope);
  };

  return evaluateFlag(step.continueOnError, values) ? { continued: true } : {};
}
