import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import type { StepCancelFacts } from "#machines/step/cancel.ts";
import type { StepEffect } from "#machines/step/machine.ts";
import type { StoppingParent } from "#machines/work/cleanup.ts";
import type { StepPlan } from "#workflows/plan.ts";
import { asks } from "../conditions.ts";
import type { JobContext } from "../job/context.ts";
import type { Budget } from "../status/budget.ts";
import { progressOfEnding } from "./cleanup.ts";
import { outerValues, type StepListContext } from "./scope.ts";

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
  /** The job and the Action around the steps, if they are stopping. */
  readonly stopping: readonly StoppingParent[];
  /** Set if the steps belong to an Action that has exceeded its own timeout, which is then the reason for their cleanup. */
  readonly timedOutAction?: StepStatus;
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
}

/** Returns the job with one step updated by this pass. */
export function jobWith({ job }: Chain, stepList: StepListContext, step?: StepStatus): JobStatus {
  if (stepList.parent !== undefined) return job;
  const steps = stepList.steps.map((each) => (each.name === step?.name ? step : each));
  return { ...job, steps };
}

/** Reports to a running step that its job or Action is stopping, with the value that the step's `if` has now. */
export function observeCancel(
  { job, stopping, timedOutAction }: Chain,
  stepList: StepListContext,
  plan: StepPlan,
): StepCancelFacts | undefined {
  if (stopping.length === 0) return undefined;
  const result = asks(plan.if, () => outerValues(stepList), progressOfEnding(timedOutAction ?? job));
  return { stopping, checksStatus: plan.if?.asksStatus === true, ...(result.ok && { value: result.holds }) };
}
