/**
 * Shared transitions for a sequence of steps, such as a job or a step that uses an Action. Its phase is derived from
 * the steps' phases.
 */
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { causeOf, type OutputsFailedReason, type RetryFacts, skipWaiting } from "../job/status.ts";
import { write } from "../lib/write.ts";
import { scriptStartReasons } from "../step/status.ts";
import { type CleanupFacts, isCleaningUp } from "./cleanup.ts";
import { hasStepToStart, isActive, sumOfSteps } from "./derive.ts";
import { type Cause, facts, type Update } from "./start.ts";

/**
 * `outputs` contains the sequence's outputs that have a value. `continued` is true if `continue-on-error` tolerates a
 * failure.
 */
type End = { outputs?: Record<string, string>; continued?: boolean; now: number } & RetryFacts;

/** `reason` and `message` are present if an output has no value or is too large. */
export type StepsFinished = End & { reason?: OutputsFailedReason; message?: string };

export interface FilesLost {
  readonly message: string;
  /** Every step that has yet to start only saves a cache. */
  readonly onlySavesRemain?: boolean;
}

export type ChainEvent =
  /** Every step has finished. If the steps ran for longer than the timeout during an outage, TIME_OUT is sent instead. */
  | ({ type: "STEPS_FINISHED" } & StepsFinished)
  /** The job's files were lost after a step had used them. */
  | ({ type: "WORKSPACE_LOST" } & FilesLost & End)
  /** The sequence is stopping, and no step is active. */
  | ({ type: "STEPS_ENDED" } & End & CleanupFacts);

type WithSteps = { readonly steps?: StepStatus[] };
type GuardArgs = { readonly context: { readonly status: WithSteps } };

/** Whether all steps have finished, and a step or an output has failed. */
export function hasFailed({ steps = [] }: WithSteps, { reason }: StepsFinished): boolean {
  const sum = sumOfSteps(steps);
  return sum === "Failed" || (sum === "Succeeded" && reason !== undefined);
}

/** A cache that cannot be saved is skipped. It must neither fail nor repeat work that is done. */
export const needsFiles = ({ steps = [] }: WithSteps, { onlySavesRemain }: FilesLost): boolean =>
  hasStepToStart(steps) && !onlySavesRemain;

/** Whether a stopping sequence has finished. A cleanup step may still be waiting for a Runtime, or for a Resume. */
export const hasStopped = ({ steps = [] }: WithSteps, event: CleanupFacts): boolean =>
  !steps.some((step) => isActive(step) || (step.phase === "Waiting" && isCleaningUp(event)));

/**
 * Adds the cause of the failure to the event. The cause is the first unsuccessful step, unless an output has failed.
 */
export const withCause =
  <Fields extends WithSteps>(update: Update<Fields, Cause>): Update<Fields, StepsFinished> =>
  (fields, end) =>
    update(fields, { ...causeOf(fields.steps ?? []), ...end });

export const chainGuards = {
  /** Every step succeeded, was skipped, or failed with `continue-on-error`. */
  everyStepSucceeded: ({ context }: GuardArgs) => sumOfSteps(context.status.steps ?? []) === "Succeeded",
  /** All steps have finished, and a step did not succeed or an output cannot be recorded. */
  aStepOrOutputFailed: ({ context }: GuardArgs, end: StepsFinished) => hasFailed(context.status, end),
  /** A step is running, suspended or stopping. */
  aStepIsActive: ({ context }: GuardArgs) => (context.status.steps ?? []).some(isActive),
  /** No step is running, suspended or stopping, and no waiting step may still clean up. */
  noStepIsActive: ({ context }: GuardArgs, event: CleanupFacts) => hasStopped(context.status, event),
  /** No step is active, and another step has yet to start that does more than save a cache. */
  nextStepNeedsFiles: ({ context }: GuardArgs, loss: FilesLost) => needsFiles(context.status, loss),
};

/** Returns the transitions that leave Running when the steps end. */
export function followsSteps<Fields extends WithSteps>({
  succeed,
  fail,
}: {
  readonly succeed: Update<Fields, End>;
  readonly fail: Update<Fields, Cause>;
}) {
  const failAsLost: Update<Fields, Cause<"WorkspaceLost">> = (fields, cause) =>
    fail({ ...fields, steps: skipWaiting(fields.steps ?? [], cause) }, cause);
  return {
    STEPS_FINISHED: [
      {
        guard: { type: "aStepOrOutputFailed", params: facts<StepsFinished> },
        target: "Failed",
        actions: write(withCause(fail)),
        description: "A step did not succeed, or an output has no value or is too large.",
        meta: {
          writer: "controller",
          reason: ["StepFailed", "WorkspaceLost", "OutputsTooLarge", ...scriptStartReasons],
        },
      },
      {
        guard: "everyStepSucceeded",
        target: "Succeeded",
        actions: write(succeed),
        description: "Every step succeeded. The outputs are recorded.",
        meta: { writer: "controller" },
      },
    ],
    WORKSPACE_LOST: {
      guard: { type: "nextStepNeedsFiles", params: facts<FilesLost> },
      target: "Failed",
      actions: write(failAsLost, { reason: "WorkspaceLost" }),
      description:
        "The job's workspace was lost, and a later step needs its files. The failure is reported after any running step has finished.",
      meta: { writer: "controller", reason: "WorkspaceLost" },
    },
  } as const;
}
