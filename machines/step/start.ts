/** Decides whether the next step of a job or an Action waits, is skipped or starts. */

import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { stay } from "../lib/observe.ts";
import { write } from "../lib/write.ts";
import { type CleanupFacts, isCleanupAllowed, isPastCleanupDeadline } from "../work/cleanup.ts";
import { facts, type IfResult, ifGuards } from "../work/start.ts";
import * as updates from "./status.ts";

/** The facts about a step whose predecessors have all finished. */
export interface StepStartFacts extends IfResult, Required<CleanupFacts> {
  readonly job: Pick<JobStatus, "phase" | "reason"> & { readonly message: string };
  readonly isSuspended: boolean;
  /** The parent has to end, and is notified later in this reconcile. */
  readonly isAboutToEnd: boolean;
  /** A later step would not be skipped. Reported only to a step with a status function whose parent is about to end. */
  readonly hasLaterWork?: true;
  readonly isGate: boolean;
  /** The first earlier step that did not succeed. */
  readonly failedStep?: string;
}

export type StepStartEvent =
  /** All earlier steps have finished. */
  { type: "TURN_SEEN" } & StepStartFacts;

const isExcludedFromCleanup = ({ stopping, checksStatus, isGate }: StepStartFacts): boolean =>
  stopping.length > 0 && (!checksStatus || isGate || isPastCleanupDeadline({ stopping }));

export const stepStartGuards = {
  ...ifGuards,
  /**
   * The job is not running steps, the run is suspended, or the parent is about to end. In the last case, steps are not
   * held if all of them would be skipped, so that a job that is effectively done keeps its own result.
   */
  jobIsHeldOrEnding: (_: unknown, event: StepStartFacts) =>
    (event.job.phase !== "Running" && event.job.phase !== "Stopping") ||
    (event.stopping.length > 0 && !isCleanupAllowed(event)) ||
    event.isSuspended ||
    (event.isAboutToEnd && (event.value !== false || event.hasLaterWork === true) && !isExcludedFromCleanup(event)),
  /**
   * The job is stopping, and the step is a gate, its `if` has no status function, or its time for cleanup has run out.
   */
  isExcludedFromCleanup: (_: unknown, event: StepStartFacts) => isExcludedFromCleanup(event),
  /** An earlier step did not succeed, and `if` has no status function. */
  anEarlierStepFailed: (_: unknown, { failedStep, checksStatus }: StepStartFacts) =>
    failedStep !== undefined && !checksStatus,
};

function skipWithJob(fields: updates.StepFields, { job, now }: StepStartFacts): updates.StepFields {
  return updates.skip(fields, { reason: updates.skipReasonOf(job.reason), message: job.message, now });
}

function skipAfterFailure(fields: updates.StepFields, { failedStep, now }: StepStartFacts): updates.StepFields {
  return updates.skip(fields, { reason: "StepFailed", message: `the earlier step ${failedStep} did not succeed`, now });
}

/** The branches of TURN_SEEN. The step may start if no branch applies. */
export const awaitsStart = [
  {
    guard: { type: "jobIsHeldOrEnding", params: facts<StepStartFacts> },
    actions: stay,
    description: "No step starts while the run is suspended, or while the job is ending without cleanup.",
    meta: { writer: "controller" },
  },
  {
    guard: { type: "isExcludedFromCleanup", params: facts<StepStartFacts> },
    target: "Skipped",
    actions: write(skipWithJob),
    description: "The job is stopping, and this is not a cleanup step or has no time left.",
    meta: {
      writer: "controller",
      reason: [
        "StepFailed",
        "TimedOut",
        "Stopped",
        "Terminated",
        "InstanceFailed",
        "Superseded",
        ...updates.jobAbortReasons,
      ],
    },
  },
  {
    guard: { type: "anEarlierStepFailed", params: facts<StepStartFacts> },
    target: "Skipped",
    actions: write(skipAfterFailure),
    description: "An earlier step did not succeed.",
    meta: { writer: "controller", reason: "StepFailed" },
  },
  {
    guard: { type: "ifIsFalse", params: facts<StepStartFacts> },
    target: "Skipped",
    actions: write(updates.skip, { reason: "ConditionNotMet" }),
    description: "The `if` condition is false.",
    meta: { writer: "controller", reason: "ConditionNotMet" },
  },
  {
    guard: { type: "ifIsInvalid", params: facts<StepStartFacts> },
    target: "Failed",
    actions: write(updates.fail, { reason: "ExpressionFailed" }),
    description: "The `if` condition cannot be evaluated.",
    meta: { writer: "controller", reason: "ExpressionFailed" },
  },
] as const;

export type RetryEvent =
  /** The job's attempt has failed, and its `retry` setting allows another attempt. */
  { type: "JOB_RETRIED" };

function reset({ name }: updates.StepFields): updates.StepFields {
  return { name };
}

/** The parent state of a step's terminal phases. */
export const finished = {
  description: "The step has finished in this attempt of its job.",
  on: {
    JOB_RETRIED: {
      target: "Waiting",
      actions: write(reset),
      description:
        "The job is retried, and the step's result is discarded. A Retry WorkflowAction instead removes the job's steps from the status until the job is ready again.",
      meta: { writer: "controller", reopens: true },
    },
  },
} as const;
