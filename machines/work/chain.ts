/**
 * Shared transitions for a sequence of steps, such as a job or a step that uses an Action. Its phase is derived from the steps'
 * phases.
 */
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { hasStepToStart, isActive, sumOfSteps } from "../derive.ts";
import { causeOf, type OutputsFailedReason, outputsFailedReasons, skipWaiting } from "../job-status.ts";
import { write } from "../lib/write.ts";
import { cannotStartReasons } from "../step-status.ts";
import type { Move, Why } from "./turn.ts";

/**
 * `outputs` contains the sequence's outputs that have a value. `continued` is true if `continue-on-error` tolerates a failure.
 */
type End = { outputs?: Record<string, string>; continued?: boolean; now: number };

export type ChainEvent =
  /** Derived: every step succeeded (see derive.ts). */
  | ({ type: "STEPS_SUCCEEDED" } & End)
  /** Derived: every step finished, and at least one did not succeed. */
  | ({ type: "STEP_FAILED" } & End)
  /** Every step succeeded, but an output has no value or is too large. */
  | ({ type: "OUTPUTS_FAILED"; reason: OutputsFailedReason; message: string } & End)
  /** The job's files were lost after a step had used them. */
  | ({ type: "WORKSPACE_LOST"; message: string } & End)
  /** The sequence is stopping, and no active or cleanup steps remain. */
  | ({ type: "STEPS_ENDED" } & End);

type WithSteps = { readonly steps?: StepStatus[] };
type Of = { readonly context: { readonly status: WithSteps } };

export const chainGuards = {
  everyStepSucceeded: ({ context }: Of) => sumOfSteps(context.status.steps ?? []) === "Succeeded",
  aStepFailed: ({ context }: Of) => sumOfSteps(context.status.steps ?? []) === "Failed",
  aStepIsActive: ({ context }: Of) => (context.status.steps ?? []).some(isActive),
  noStepIsActive: ({ context }: Of) => !(context.status.steps ?? []).some(isActive),
  /** No step is active, and another step that needs the files has yet to start. */
  hasStepToStart: ({ context }: Of) => hasStepToStart(context.status.steps ?? []),
};

/** Returns the transitions that leave Running when the steps end. */
export function followsSteps<Fields extends WithSteps>({
  succeed,
  fail,
}: {
  readonly succeed: Move<Fields, End>;
  readonly fail: Move<Fields, Why>;
}) {
  const failByStep: Move<Fields, End> = (fields, end) => fail(fields, { ...causeOf(fields.steps ?? []), ...end });
  const giveUp: Move<Fields, Why<"WorkspaceLost">> = (fields, why) =>
    fail({ ...fields, steps: skipWaiting(fields.steps ?? [], why) }, why);
  return {
    STEPS_SUCCEEDED: {
      guard: "everyStepSucceeded",
      target: "Succeeded",
      actions: write(succeed),
      description: "Every step succeeded. The outputs are recorded.",
      meta: { writer: "controller" },
    },
    STEP_FAILED: {
      guard: "aStepFailed",
      target: "Failed",
      actions: write(failByStep),
      description: "Every step has finished, and at least one did not succeed.",
      meta: { writer: "controller", reason: ["StepFailed", "WorkspaceLost", ...cannotStartReasons] },
    },
    OUTPUTS_FAILED: {
      guard: "everyStepSucceeded",
      target: "Failed",
      actions: write(fail),
      description: "Every step succeeded, but an output has no value or is too large.",
      meta: { writer: "controller", reason: outputsFailedReasons },
    },
    WORKSPACE_LOST: {
      guard: "hasStepToStart",
      target: "Failed",
      actions: write(giveUp, { reason: "WorkspaceLost" }),
      description:
        "The job's workspace was lost, and a later step needs its files. The failure is reported after any running step has finished.",
      meta: { writer: "controller", reason: "WorkspaceLost" },
    },
  } as const;
}
