import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { clip } from "#api/text.ts";
import { isBad } from "#machines/derive.ts";
import type { StepEffect } from "#machines/step.ts";
import { type CannotStartReason, type SkipReason, skipReasons } from "#machines/step-status.ts";
import type { StepPlan } from "#workflows/plan.ts";
import { stepKind } from "#workflows/steps/kinds.ts";
import { type Budget, shortMessage } from "../budget.ts";
import { type Course, progressOfEnding } from "../cleanup.ts";
import { asks, holds, notMet, progressOfSteps } from "../conditions.ts";
import type { JobContext } from "../job-context.ts";
import { outerValues, ownValues, type StepListContext } from "./context.ts";

/** An effect of a step. For a step of an Action, `parent` is the step that uses the Action. */
export type NestedStepEffect = StepEffect & { readonly parent?: string };

export interface AdvancedSteps {
  /** Undefined if no step has changed. */
  readonly steps: StepStatus[] | undefined;
  /** The artifacts of the child Runs that succeeded in this pass, in step order. */
  readonly artifacts: readonly ArtifactRef[];
  readonly effects: readonly NestedStepEffect[];
}

/** A chain of steps, and the inputs for its decisions. */
export interface Chain {
  readonly context: JobContext;
  readonly job: JobStatus;
  /** The steps as stored in the API server. */
  readonly stored: readonly StepStatus[] | undefined;
  readonly course: Course;
  /** The chain has to end, and will be notified in this pass after its steps' results are known. */
  readonly isAboutToEnd: boolean;
  readonly budget: Budget;
  /** Advances the nested steps of a step. */
  readonly advance: (chain: Chain, begin: StepListContext) => AdvancedSteps;
}

export interface AdvancedStep {
  readonly status: StepStatus;
  readonly effects: readonly NestedStepEffect[];
  readonly artifacts: readonly ArtifactRef[];
}

/** Advances steps of one kind. */
export interface StepReconciler<Work> {
  /** Runs one pass over an unfinished step, using its statechart. */
  advance(
    chain: Chain,
    stepList: StepListContext,
    plan: StepPlan & { readonly work: Work },
    old: StepStatus,
  ): AdvancedStep;
  /** Returns the step's next deadline, in milliseconds since the epoch. */
  deadline(plan: StepPlan, step: StepStatus): number | undefined;
}

/** Returns the job with one step updated by this pass. */
export function jobWith({ job }: Chain, stepList: StepListContext, step?: StepStatus): JobStatus {
  if (stepList.parent !== undefined) return job;
  const steps = stepList.steps.map((each) => (each.name === step?.name ? step : each));
  return { ...job, steps };
}

/** No step starts while the job is queued, waiting at a gate or about to end, or while the run is suspended. */
export function hasTurn(chain: Chain, stepList: StepListContext, plan: StepPlan): boolean {
  const { context, job, course, isAboutToEnd } = chain;
  if ((job.phase !== "Running" && job.phase !== "Stopping") || course === "ends" || context.isSuspended) return false;
  // A step that would not run anyway is skipped, so that a job that is effectively done keeps its own result.
  return !isAboutToEnd || refusal(chain, stepList, plan) !== undefined;
}

/** Determines whether one step of a chain may run. If the job must end, only cleanup steps continue. */
export function stepCourse({ job, course }: Chain, stepList: StepListContext, plan: StepPlan): Course {
  if (course !== "cleans up" || plan.if?.asksStatus !== true) return course;
  const asked = asks(plan.if, () => outerValues(stepList), progressOfEnding(job));
  return asked.ok && asked.holds ? "continues" : course;
}

export type Refusal =
  | { type: "SKIP"; reason: SkipReason; message: string; now: number }
  | { type: "CANNOT_START"; reason: CannotStartReason; message: string; continued?: boolean; now: number };

/** Fails a step that cannot start. With `continue-on-error`, this does not fail the job. */
export function cannotStart(
  stepList: StepListContext,
  plan: StepPlan,
  why: { readonly reason: CannotStartReason; readonly message: string; readonly now: number },
): Refusal & { readonly type: "CANNOT_START" } {
  // The step's own variables may be what failed to evaluate.
  const values = () => {
    const own = ownValues(stepList, plan);
    return own.ok ? own : outerValues(stepList);
  };
  return { type: "CANNOT_START", ...why, ...(holds(plan.continueOnError, values) && { continued: true }) };
}

/**
 * Returns why a step does not run when its turn comes: its `if` is false, or it has no `if` and an earlier step did not
 * succeed.
 */
export function refusal(
  { context, job, course }: Chain,
  stepList: StepListContext,
  plan: StepPlan,
): Refusal | undefined {
  const { now } = context;
  const isEnding = course === "cleans up";
  // A job that must end never asks for approval.
  if (isEnding && (plan.if?.asksStatus !== true || stepKind(plan.work).node === "Gate")) {
    const reason = skipReasons.find((each) => each === job.reason) ?? "StepFailed";
    return { type: "SKIP", reason, message: clip(job.message ?? "", shortMessage), now };
  }
  const progress = isEnding ? progressOfEnding(job) : progressOfSteps(stepList.steps);
  const asked = asks(plan.if, () => outerValues(stepList), progress);
  if (!asked.ok)
    return cannotStart(stepList, plan, { reason: "ExpressionFailed", message: `if: ${asked.message}`, now });
  if (asked.holds) return undefined;
  const bad = stepList.steps.find(isBad);
  if (bad === undefined || plan.if?.asksStatus === true) {
    return { type: "SKIP", reason: "ConditionNotMet", message: notMet(plan.if), now };
  }
  return {
    type: "SKIP",
    reason: "StepFailed",
    message: `the earlier step ${bad.name} did not succeed`,
    now,
  };
}
