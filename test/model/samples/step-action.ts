import type { AnyMachineSnapshot } from "xstate";
import type { ActionStepStatus, StepActionEvent, StepActionSnapshot } from "#machines/step-action/machine.ts";
import { at, type Samples, type Walk } from "./samples.ts";
import { cleaningUp, resumedRun, stepCancelSamples, suspendedRun, turnSamples } from "./turns.ts";

const message = "text for people";
const completionTime = "2025-07-06T12:00:08.000000Z";

function inner(name: string, phase: ActionStepStatus["phase"], more: Partial<ActionStepStatus> = {}): ActionStepStatus {
  const hasRun = phase !== "Waiting" && phase !== "Skipped";
  return {
    name,
    phase,
    ...(hasRun && { attempt: 1, runName: `ci-build-${name}-1a2b3c4d` }),
    ...(["Succeeded", "Failed", "Cancelled", "Skipped"].includes(phase) && { completionTime }),
    ...more,
  };
}

const stages: readonly ActionStepStatus[][] = [
  [inner("test", "Running"), inner("package", "Waiting")],
  [inner("test", "Succeeded"), inner("package", "Waiting")],
  [inner("test", "Succeeded"), inner("package", "Succeeded")],
  [inner("test", "Failed", { reason: "ExitNonZero", message }), inner("package", "Skipped")],
  [inner("test", "Cancelled", { reason: "Cancelled", message }), inner("package", "Waiting")],
];

const samples: Samples<StepActionEvent> = {
  JOB_RETRIED: [{ type: "JOB_RETRIED" }],
  TURN_SEEN: turnSamples,
  STEPS_FINISHED: [
    { type: "STEPS_FINISHED", outputs: { version: "1" }, now: at(20) },
    { type: "STEPS_FINISHED", reason: "OutputsTooLarge", message, continued: true, now: at(20) },
  ],
  DUE: [{ type: "DUE", steps: ["test", "package"], now: at(1) }],
  STEPS: stages.map((steps) => ({ type: "STEPS", steps })),
  WORKSPACE_LOST: [{ type: "WORKSPACE_LOST", outputs: { tests: "failed" }, message, now: at(7) }],
  SUSPENSION_SEEN: [suspendedRun, resumedRun],
  TIME_OUT: [{ type: "TIME_OUT", message, now: at(7) }],
  STEPS_ENDED: [
    { type: "STEPS_ENDED", outputs: { tests: "failed" }, now: at(12) },
    { type: "STEPS_ENDED", stopping: [cleaningUp], now: at(12) },
  ],
  CANCEL: stepCancelSamples,
};

export const stepActionWalk: Walk = {
  samples,
  minimumPaths: 24,
  essence: (snapshot: AnyMachineSnapshot) => {
    const { value, context } = snapshot as StepActionSnapshot;
    const { steps, continued, reason, pauseTime } = context.status;
    return [
      value,
      steps?.map(({ phase }) => phase),
      continued,
      pauseTime !== undefined,
      value === "Stopping" ? reason : undefined,
    ];
  },
};
