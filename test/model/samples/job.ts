import type { AnyMachineSnapshot } from "xstate";
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import { type JobEvent, type JobSnapshot, restoreJob } from "#machines/job/machine.ts";
import { maxCollisions } from "#machines/step/status.ts";
import { archiveOf, artifact, at, bucket, type Samples, type Walk } from "./samples.ts";
import {
  alreadyFetched,
  cleaningUp,
  commonJobSamples,
  noChanges,
  outOfTime,
  queueSamples,
  resumedRun,
  suspendedRun,
  trueIf,
} from "./turns.ts";

const message = "text for people";
const retry = { attempts: 100, backoffMs: 0 };
const completionTime = "2025-07-06T12:00:08.000000Z";

function step(name: string, phase: StepStatus["phase"], more: Partial<StepStatus> = {}): StepStatus {
  const hasRun = phase !== "Waiting" && phase !== "Skipped";
  const hasEnded = hasRun && phase !== "Running" && phase !== "Suspended" && phase !== "Stopping";
  return {
    name,
    phase,
    ...(hasRun && { attempt: 1, runName: `ci-build-${name}-1a2b3c4d` }),
    ...(hasEnded && { completionTime }),
    ...more,
  };
}

/** The step statuses that a two-step job passes through. */
const stages: readonly StepStatus[][] = [
  [step("test", "Running"), step("package", "Waiting")],
  [step("test", "Running", { reason: "WorkspaceNotBound", message }), step("package", "Waiting")],
  [step("test", "Suspended", { reason: "WaitsForResume", message }), step("package", "Waiting")],
  [step("test", "Succeeded"), step("package", "Waiting")],
  [step("test", "Succeeded"), step("package", "Running")],
  [step("test", "Succeeded"), step("package", "Succeeded")],
  [step("test", "Failed", { reason: "ExitNonZero", message }), step("package", "Waiting")],
  [step("test", "Failed", { reason: "ExitNonZero", message }), step("package", "Skipped")],
  [step("test", "Failed", { reason: "ExitNonZero", message, continued: true }), step("package", "Succeeded")],
  [step("test", "Succeeded"), step("package", "Failed", { reason: "ArtifactMissing", message })],
  [step("test", "Stopping"), step("package", "Waiting")],
  [step("test", "Cancelled", { reason: "Cancelled", message }), step("package", "Waiting")],
  [step("test", "Succeeded"), step("package", "Stopping")],
  [step("test", "Cancelled", { reason: "Cancelled", message }), step("package", "Running")],
  [step("test", "Cancelled", { reason: "Cancelled", message }), step("package", "Succeeded")],
  [step("test", "Succeeded"), step("package", "Suspended")],
  [step("test", "Failed", { reason: "GateStopped", message }), step("package", "Succeeded")],
];

export const jobSamples: Samples<JobEvent> = {
  ...commonJobSamples,
  ...queueSamples,
  IF_EVALUATED: [
    ...commonJobSamples.IF_EVALUATED,
    alreadyFetched,
    ...[{}, { isSameSource: false }, { readsConfigMaps: true }, { usedInstallations: true }].map((change) => ({
      ...trueIf,
      comparison: { ...noChanges, ...change },
    })),
  ],
  BACKLOG_SEEN: [
    { type: "BACKLOG_SEEN", backlog: 55, inGroup: false },
    { type: "BACKLOG_SEEN", backlog: 56, inGroup: false },
    { type: "BACKLOG_SEEN", backlog: 56, inGroup: true },
  ],
  QUEUE_SEEN: [
    { type: "QUEUE_SEEN", waitsFor: "OtherWork", since: at(3) },
    { type: "QUEUE_SEEN", waitsFor: "PodStart", since: at(5) },
  ],
  STEPS_FINISHED: [
    { type: "STEPS_FINISHED", outputs: { version: "1" }, now: at(20) },
    { type: "STEPS_FINISHED", reason: "OutputsTooLarge", message, continued: true, now: at(20) },
    { type: "STEPS_FINISHED", retry, now: at(20) },
  ],
  INPUTS_RESOLVED: [{ type: "INPUTS_RESOLVED", steps: ["test", "package"], now: at(1) }],
  DUE: [{ type: "DUE", now: at(2) }],
  STEPS: [
    ...stages.map((steps) => ({ type: "STEPS" as const, steps })),
    { type: "STEPS", steps: stages[3] ?? [], artifacts: [artifact("dist.tgz", "u1")] },
    { type: "STEPS", steps: stages[5] ?? [], artifacts: [artifact("dist.tgz", "u2")] },
  ],
  STEPS_ENDED: [
    { type: "STEPS_ENDED", outputs: { tests: "failed" }, now: at(30) },
    { type: "STEPS_ENDED", retry, stopping: [outOfTime], now: at(30) },
    { type: "STEPS_ENDED", retry, stopping: [cleaningUp], now: at(30) },
  ],
  WORKSPACE_LOST: [
    { type: "WORKSPACE_LOST", outputs: { tests: "failed" }, message, now: at(15) },
    { type: "WORKSPACE_LOST", retry, message, now: at(15) },
    { type: "WORKSPACE_LOST", retry, onlySavesRemain: true, message, now: at(15) },
    { type: "WORKSPACE_LOST", retry: { ...retry, reasons: ["WorkspaceLost"] }, message, now: at(15) },
  ],
  EMPTY_WORKSPACE_LOST: [{ type: "EMPTY_WORKSPACE_LOST", message, now: at(3) }],
  WORKSPACE_MISSING: [{ type: "WORKSPACE_MISSING" }],
  NAME_TAKEN: [{ type: "NAME_TAKEN", message, now: at(3) }],
  WORKSPACE_REFUSED: [
    { type: "WORKSPACE_REFUSED", reason: "ChildRefused", message, now: at(3) },
    { type: "WORKSPACE_REFUSED", reason: "PodStartFailed", duringOwnSteps: true, message, now: at(3) },
  ],
  WORKSPACE_SAVED: [
    { type: "WORKSPACE_SAVED", archive: archiveOf("save"), reason: "NodeDrain", image: "bash:5", now: at(10) },
  ],
  RESTORE_DUE: [{ type: "RESTORE_DUE" }],
  RESTORE_STARTED: [{ type: "RESTORE_STARTED", image: "bash:6", now: at(11) }],
  SAVE_PROBLEM: [{ type: "SAVE_PROBLEM", message }],
  GATE_WAITING: [599_999, 600_000].map((waitedMs) => ({ type: "GATE_WAITING", waitedMs })),
  SUSPENSION_SEEN: [suspendedRun, resumedRun, { ...resumedRun, awaitsFiles: true }],
  TIME_OUT: [{ type: "TIME_OUT", message, now: at(18) }],
};

export const jobWalk: Walk = {
  samples: jobSamples,
  starts: [
    // After a Retry from the failed step.
    restoreJob({
      phase: "Waiting",
      attempt: 2,
      opened: { runAttempt: 2, attempt: 2, filesOf: { attempt: 1, collision: 0 } },
      steps: [step("test", "Succeeded"), step("package", "Waiting")],
    }),
    restoreJob({
      phase: "Queued",
      attempt: 1,
      collision: maxCollisions,
      steps: [step("test", "Waiting"), step("package", "Waiting")],
    }),
  ],
  minimumPaths: 2959,
  essence: (snapshot: AnyMachineSnapshot) => {
    const { value, context } = snapshot as JobSnapshot;
    const { steps, reason, collision, artifacts, continued, pauseTime, attempt = 1, opened } = context.status;
    const decisive = [
      value,
      steps?.map((step) => [step.phase, step.continued]),
      value === "Stopping" ? reason : undefined,
    ];
    // The other fields do not interact with a move, and would double the number of statuses.
    if (context.status.savedFiles !== undefined) return [...decisive, "saved", collision === maxCollisions];
    return [
      ...decisive,
      continued,
      pauseTime !== undefined,
      // No other guard reads the wait, so a few statuses with a wait are enough.
      context.status.queuedSince !== undefined && steps?.[0]?.completionTime === undefined && !collision && !artifacts,
      value === "Queued" && attempt > (opened?.attempt ?? 1),
      bucket(collision, maxCollisions),
      Object.keys(artifacts ?? {}),
    ];
  },
};
