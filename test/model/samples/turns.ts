/** The samples that all kinds of jobs, or all kinds of steps, share. */
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { CommonJobEvent, QueueEvent } from "#machines/job/start.ts";
import type { StepStartEvent } from "#machines/step/start.ts";
import { at, type Samples } from "./samples.ts";

const message = "text for people";
const now = at(1);

export const needsSeen = { type: "NEEDS_SEEN", needs: [], now } as const;
export const outsideOnlyJobs = { id: "build", onlyJobs: [{ id: "first", ancestors: [] }] };
export const outsideGithubJobs = { id: "build", githubJobs: ["first"] };
export const invalidIf = {
  type: "IF_EVALUATED",
  checksStatus: false,
  dependencies: [],
  isSuspended: false,
  message,
  now,
} as const;
export const trueIf = { ...invalidIf, value: true };
export const alreadyFetched = { ...trueIf, fetchedCommit: "a".repeat(40) };
export const noChanges = { isSameSource: true, readsConfigMaps: false, usedInstallations: false };
export const failedNeed = { ...invalidIf, value: false, dependencies: [{ id: "first", phase: "Failed" }] } as const;
export const sourceFailed = {
  type: "SOURCE_FAILED",
  receivesFiles: false,
  readsCommit: true,
  expectsFailure: false,
  hasCheckout: false,
  message,
  now,
} as const;
export const groupRejected = { type: "GROUP_REJECTED", reason: "ExpressionFailed", message, now } as const;
export const retryRequested = { type: "RETRY_REQUESTED", endedAs: "Failed", runAttempt: 2 } as const;
export const skipRequested = { type: "SKIP_REQUESTED", user: "ann", outputs: { version: "1" }, message, now } as const;

const origin = { name: "earlier", uid: "earlier-uid" };
const earlierEnd = { completionTime: "2025-07-05T12:00:08.000000Z" };
const earlierWork = {
  ...earlierEnd,
  attempt: 3,
  opened: { runAttempt: 2, attempt: 3 },
  collision: 1,
  outputs: { n: "1" },
};
const adopt = (result: JobStatus) => ({ type: "ADOPT", result, origin }) as const;
export const adoptions = [
  adopt({ ...earlierWork, phase: "Succeeded", startTime: "2025-07-05T12:00:00.000000Z" }),
  adopt({ ...earlierWork, phase: "Failed", reason: "StepFailed", message, continued: true }),
  adopt({ ...earlierEnd, phase: "Skipped", reason: "ConditionNotMet", message }),
];

const cancel = { type: "CANCEL", reason: "TimedOut", message, now: at(25) } as const;
const cleanupJob = { ...cancel, allowsCleanup: true, checksStatus: true, value: true };

export const suspendedRun = { type: "SUSPENSION_SEEN", isSuspended: true, now: at(26) } as const;
export const resumedRun = { type: "SUSPENSION_SEEN", isSuspended: false, now: at(28) } as const;

export const commonJobSamples: Samples<CommonJobEvent> = {
  CANCEL: [
    cancel,
    { ...cancel, reason: "Superseded" },
    cleanupJob,
    { ...cleanupJob, allowsCleanup: false },
    { ...cleanupJob, checksStatus: false },
    { ...cleanupJob, value: false },
    { ...cleanupJob, value: false, trueWithoutStop: true },
    { ...cleanupJob, cleanupUsedMs: 299_999 },
    { ...cleanupJob, cleanupUsedMs: 300_000 },
    { ...cleanupJob, cleanupUsedMs: 300_000, extraCleanupMs: 1 },
    { ...cleanupJob, reason: "Stopped", otherRequest: { reason: "TimedOut", message } },
  ],
  NEEDS_SEEN: [
    { ...needsSeen, needs: ["Succeeded", "Failed"] },
    { ...needsSeen, needs: ["Failed", "Running"] },
    { ...needsSeen, needs: ["Waiting"], selection: outsideOnlyJobs },
    { ...needsSeen, needs: ["Waiting"], selection: outsideGithubJobs },
    { ...needsSeen, selection: { ...outsideOnlyJobs, isImplicit: true } },
    { ...needsSeen, selection: { ...outsideOnlyJobs, id: "first" } },
    { ...needsSeen, selection: { ...outsideGithubJobs, id: "first" } },
    { ...needsSeen, selection: { id: "build", onlyJobs: [{ id: "first" }, { id: "last", ancestors: ["build"] }] } },
    { ...needsSeen, isSourcePending: true },
    { ...needsSeen, isReusePending: true, selection: outsideOnlyJobs },
  ],
  IF_EVALUATED: [
    trueIf,
    failedNeed,
    { ...failedNeed, checksStatus: true },
    { ...trueIf, exclusions: [message] },
    { ...trueIf, exclusions: [message, undefined] },
    { ...trueIf, checksStatus: true, valueIfCancelled: false },
    { ...trueIf, checksStatus: true, valueIfCancelled: true },
    { ...invalidIf, checksStatus: true, valueIfCancelled: false },
    { ...invalidIf, continued: true },
    { ...invalidIf, isSuspended: true },
    { ...trueIf, isSuspended: true, isRejectedByGroup: true },
  ],
  SOURCE_FAILED: [
    sourceFailed,
    { ...sourceFailed, readsCommit: false, hasCheckout: true },
    { ...sourceFailed, readsCommit: false, receivesFiles: true, expectsFailure: true },
    { ...sourceFailed, expectsFailure: true },
    { ...sourceFailed, expectsFailure: true, hasCheckout: true },
  ],
  CANNOT_START: [{ type: "CANNOT_START", reason: "ExpressionFailed", message, now }],
  ADOPT: [
    ...adoptions,
    adopt({ ...earlierEnd, phase: "Failed", reason: "StepFailed", message }),
    adopt({ ...earlierEnd, phase: "Cancelled", reason: "Stopped", message, continued: true }),
  ],
  SKIP_REQUESTED: [skipRequested],
  RETRY_REQUESTED: [retryRequested, { ...retryRequested, endedAs: "Cancelled", matrixAttempt: 5 }],
};

export const freeSlot = {
  type: "SLOTS_SEEN",
  jobs: { running: 1, limit: 2 },
  isSuspended: false,
  isAboutToEnd: false,
  isBackingOff: false,
} as const;
export const noSlot = { ...freeSlot, jobs: { running: 1, limit: 1 } };

export const queueSamples: Samples<QueueEvent> = {
  GROUP_NOT_HELD: [{ type: "GROUP_NOT_HELD" }],
  GROUP_REJECTED: [groupRejected, { ...groupRejected, reason: "Superseded", continued: true }],
  SUPERSEDED: [{ type: "SUPERSEDED" }],
  SLOTS_SEEN: [
    freeSlot,
    noSlot,
    { ...freeSlot, instances: noSlot.jobs },
    { ...freeSlot, isSuspended: true },
    { ...freeSlot, isAboutToEnd: true },
    { ...freeSlot, isBackingOff: true },
  ],
};

const withoutCleanup = { steps: ["Cancelled", "Waiting"], hasFiles: true, isTerminating: false } as const;
export const cleaningUp = { ...withoutCleanup, cleanupUsedMs: 299_999 };
export const outOfTime = { ...withoutCleanup, cleanupUsedMs: 300_000 };

const cleanupStep = { type: "CANCEL", stopping: [cleaningUp], checksStatus: true, value: true } as const;
export const lateCleanupStep = { ...cleanupStep, stopping: [cleaningUp, outOfTime] };
export const stepCancelSamples = [
  { type: "CANCEL" },
  cleanupStep,
  lateCleanupStep,
  { ...cleanupStep, stopping: [{ ...outOfTime, extraCleanupMs: 1 }] },
  { ...cleanupStep, checksStatus: false },
  { ...cleanupStep, value: false },
  { ...cleanupStep, stopping: [cleaningUp, withoutCleanup] },
  { ...cleanupStep, stopping: [{ ...cleaningUp, hasFiles: false }] },
  { ...cleanupStep, stopping: [{ ...cleaningUp, isTerminating: true }] },
  { ...cleanupStep, stopping: [{ ...cleaningUp, steps: ["Skipped", "Waiting"] }] },
] as const;

export const invalidTurn: StepStartEvent = {
  type: "TURN_SEEN",
  job: { phase: "Running", message: "" },
  stopping: [],
  checksStatus: false,
  isSuspended: false,
  isAboutToEnd: false,
  isGate: false,
  message,
  now,
};
export const turn: StepStartEvent = { ...invalidTurn, value: true };
export const cleanupTurn: StepStartEvent = {
  ...turn,
  job: { phase: "Stopping", reason: "TimedOut", message: "too late" },
  stopping: [cleaningUp],
};

export const turnSamples: readonly StepStartEvent[] = [
  turn,
  invalidTurn,
  cleanupTurn,
  { ...turn, job: { phase: "Suspended", message } },
  { ...turn, stopping: [withoutCleanup] },
  { ...cleanupTurn, checksStatus: true, stopping: [outOfTime] },
  { ...turn, isSuspended: true },
  { ...turn, isAboutToEnd: true },
  { ...turn, isAboutToEnd: true, value: false },
  { ...turn, isAboutToEnd: true, value: false, checksStatus: true, hasLaterWork: true },
  { ...turn, failedStep: "first", value: false },
  { ...turn, failedStep: "first", checksStatus: true },
  { ...cleanupTurn, checksStatus: true },
  { ...cleanupTurn, checksStatus: true, isGate: true, isAboutToEnd: true },
];
