import type { AnyMachineSnapshot } from "xstate";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { JobMatrixEvent, JobMatrixSnapshot } from "#machines/job-matrix/machine.ts";
import { at, type Samples, type Walk } from "./samples.ts";
import { commonJobSamples } from "./turns.ts";

const message = "text for people";

const ending = { reason: "TimedOut", message } as const;
const outputs = { version: "1" };
const failedAt = (second: number, reason: string): JobStatus => ({
  phase: "Failed",
  reason,
  message,
  completionTime: `2025-07-06T12:00:0${second}.000000Z`,
});

export const instancesSeen = (...all: JobStatus[]) => ({
  type: "INSTANCES_SEEN" as const,
  instances: all.map((each, index) => [`build.${index}`, each] as const),
  now: at(9),
});

export const withFailFast = (first: JobStatus) => ({ ...instancesSeen(first, { phase: "Running" }), failFast: true });

const samples: Samples<JobMatrixEvent> = {
  ...commonJobSamples,
  INSTANCES_SEEN: [
    instancesSeen({ phase: "Failed" }, { phase: "Running" }),
    withFailFast({ phase: "Failed" }),
    withFailFast({ phase: "Cancelled" }),
    withFailFast({ phase: "Failed", continued: true }),
    withFailFast({ phase: "Failed", reason: "Superseded" }),
    { ...withFailFast({ phase: "Failed" }), runAttempt: 2 },
    { ...withFailFast({ phase: "Failed", opened: { runAttempt: 2, attempt: 2 } }), runAttempt: 2 },
    instancesSeen({ phase: "Succeeded" }),
    {
      ...instancesSeen({ phase: "Skipped", reason: "LeftOut" }, { phase: "Failed", continued: true }),
      outputs,
      ending,
    },
    { ...instancesSeen({ phase: "Succeeded" }), outputs, ending },
    { ...instancesSeen({ phase: "Succeeded" }, { phase: "Cancelled" }), outputs, ending },
    { ...instancesSeen({ phase: "Skipped", reason: "TimedOut" }), ending },
    { ...instancesSeen({ phase: "Succeeded" }, { phase: "Skipped", reason: "InstanceFailed" }), outputs },
    { ...instancesSeen({ phase: "Cancelled", reason: "Superseded" }), outputs, ending },
    { ...instancesSeen({ phase: "Cancelled", reason: "Superseded" }, failedAt(1, "StepFailed")), outputs },
    { ...instancesSeen(failedAt(2, "WorkspaceLost"), failedAt(1, "StepFailed")), outputs, failFast: true },
  ],
  MATRIX_RESOLVED: [
    { type: "MATRIX_RESOLVED", instances: 0, now: at(1) },
    { type: "MATRIX_RESOLVED", instances: 2, now: at(1) },
    {
      type: "MATRIX_RESOLVED",
      instances: 1,
      former: [{ id: "build.1", matrix: { n: 2 }, attempts: [{ number: 1, phase: "Failed" }] }],
      now: at(1),
    },
  ],
};

export const jobMatrixWalk: Walk = {
  samples,
  minimumPaths: 39,
  essence: (snapshot: AnyMachineSnapshot) => {
    const { value, context } = snapshot as JobMatrixSnapshot;
    return [value, context.status.continued, context.status.outputs, context.status.former?.length];
  },
};
