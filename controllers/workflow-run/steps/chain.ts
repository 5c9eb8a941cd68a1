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

/** An effect of a step; `parent` is the step that uses the Action whose step it is. */
export type PlacedEffect = StepEffect & { readonly parent?: string };

export interface AdvancedSteps {
  /** Undefined when no step has moved. */
  readonly steps: StepStatus[] | undefined;
  /** Of the child Runs that succeeded in this pass, in the order of the steps. */
  readonly artifacts: readonly ArtifactRef[];
  readonly effects: readonly PlacedEffect[];
}

/** A chain of steps, and what its decisions look at. */
export interface Chain {
  readonly context: JobContext;
  readonly job: JobStatus;
  /** The steps as the API server has them. */
  readonly stored: readonly StepStatus[] | undefined;
  readonly course: Course;
  /** It has to end, and learns so in this pass as soon as the results of its steps are in. */
  readonly isAboutToEnd: boolean;
  readonly budget: Budget;
  /** Moves the steps that a step consists of. */
  readonly advance: (chain: Chain, begin: StepListContext) => AdvancedSteps;
}

export interface AdvancedStep {
  readonly status: StepStatus;
  readonly effects: readonly PlacedEffect[];
  readonly artifacts: readonly ArtifactRef[];
}

/** How steps of one kind move. */
export interface StepMover<Work> {
  /** One pass over a step that has not ended, by its own machine. */
  advance(
    chain: Chain,
    place: StepListContext,
    plan: StepPlan & { readonly work: Work },
    old: StepStatus,
  ): AdvancedStep;
  /** When something is due by the clock, in milliseconds since the epoch. */
  deadline(plan: StepPlan, step: StepStatus): number | undefined;
}

/** The job, with a step of it as this pass has left it. */
export function jobWith({ job }: Chain, place: StepListContext, step?: StepStatus): JobStatus {
  if (place.parent !== undefined) return job;
  const steps = place.steps.map((each) => (each.name === step?.name ? step : each));
  return { ...job, steps };
}

/** Nothing begins in a job that waits for a place or a gate, or is about to end, and in a run that is suspended. */
export function hasTurn(chain: Chain, place: StepListContext, plan: StepPlan): boolean {
  const { context, job, course, isAboutToEnd } = chain;
  if ((job.phase !== "Running" && job.phase !== "Stopping") || course === "ends" || context.isSuspended) return false;
  // What would not run anyway is skipped, so that a job which is through keeps its own result.
  return !isAboutToEnd || refusal(chain, place, plan) !== undefined;
}

/** What becomes of one step of a chain: of a job that must end, those go on that clean up. */
export function stepCourse({ job, course }: Chain, place: StepListContext, plan: StepPlan): Course {
  if (course !== "cleans up" || plan.if?.asksStatus !== true) return course;
  const asked = asks(plan.if, () => outerValues(place), progressOfEnding(job));
  return asked.ok && asked.holds ? "goes on" : course;
}

export type Refusal =
  | { type: "SKIP"; reason: SkipReason; message: string; now: number }
  | { type: "CANNOT_START"; reason: CannotStartReason; message: string; continued?: boolean; now: number };

/** That a step cannot start now, by its `continue-on-error` without harm for the job. */
export function cannotStart(
  place: StepListContext,
  plan: StepPlan,
  why: { readonly reason: CannotStartReason; readonly message: string; readonly now: number },
): Refusal & { readonly type: "CANNOT_START" } {
  // Its own variables may be what has no value.
  const values = () => {
    const own = ownValues(place, plan);
    return own.ok ? own : outerValues(place);
  };
  return { type: "CANNOT_START", ...why, ...(holds(plan.continueOnError, values) && { continued: true }) };
}

/** Why a step does not run although it is its turn: its `if`, or that of the missing one, a bad step before it. */
export function refusal({ context, job, course }: Chain, place: StepListContext, plan: StepPlan): Refusal | undefined {
  const { now } = context;
  const isEnding = course === "cleans up";
  // Nobody is asked for leave in a job that must end.
  if (isEnding && (plan.if?.asksStatus !== true || stepKind(plan.work).node === "Gate")) {
    const reason = skipReasons.find((each) => each === job.reason) ?? "StepFailed";
    return { type: "SKIP", reason, message: clip(job.message ?? "", shortMessage), now };
  }
  const progress = isEnding ? progressOfEnding(job) : progressOfSteps(place.steps);
  const asked = asks(plan.if, () => outerValues(place), progress);
  if (!asked.ok) return cannotStart(place, plan, { reason: "ExpressionFailed", message: `if: ${asked.message}`, now });
  if (asked.holds) return undefined;
  const bad = place.steps.find(isBad);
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
