import type { SnapshotFrom } from "xstate";
import { JobStatus } from "#api/kinds/workflow-run.ts";
import { withParent } from "../lib/flatten.ts";
import { stay } from "../lib/observe.ts";
import { stored } from "../lib/persist.ts";
import { write } from "../lib/write.ts";
import { jobAbortReasons, jobStartReasons } from "../step/status.ts";
import { followsSteps, withCause } from "../work/chain.ts";
import { pausesCleanup } from "../work/cleanup.ts";
import { failsToStart } from "../work/start.ts";
import { endsQueued, recordsReplacement, unlessCleanupJob } from "./cancel.ts";
import { atGate, staysOnPod, whileStepsRun } from "./move.ts";
import { joinsQueue, leavesQueue } from "./queue.ts";
import { repeat, repeatStopped } from "./retry.ts";
import { jobSetup } from "./setup.ts";
import {
  awaitsGroup,
  awaitsNeeds,
  awaitsSlot,
  endsInGroup,
  failsByIf,
  failsWithoutSource,
  finished,
  skipsByIf,
  skipsImplicitJob,
} from "./start.ts";
import * as updates from "./status.ts";
import { whileQueued, whileRunning } from "./workspace.ts";

export type { JobEffect, JobEvent } from "./setup.ts";

const steps = followsSteps({ succeed: updates.succeed, fail: updates.close });

// A job forgets an outdated archive before it can end, because a Retry would continue from that archive.
const { RESTORE_STARTED: startsRestore, ...movesBetweenSteps } = whileStepsRun.on;

/** The lifecycle of a job with steps. Its phase is derived from their phases. */
export const jobMachine = jobSetup.createMachine({
  id: "job",
  description:
    "A job is a sequence of steps that share one workspace. The job's phase is derived from the phases of its steps.",
  context: { status: {} },
  initial: "Waiting",
  states: {
    Waiting: {
      description:
        "The job is not ready to run. It is waiting for the jobs in `needs`, for the Git source, or for its turn in a concurrency group.",
      on: {
        ...awaitsNeeds,
        IF_EVALUATED: [
          ...skipsByIf,
          ...skipsImplicitJob,
          {
            guard: { type: "runIsSuspended", params: ({ event }) => event },
            actions: stay,
            description: "The job waits for a Resume before it requests a workspace.",
            meta: { writer: "controller" },
          },
          failsByIf,
        ],
        GROUP_NOT_HELD: awaitsGroup,
        BACKLOG_SEEN: {
          guard: { type: "backlogIsFull", params: ({ event }) => event },
          actions: stay,
          description: "The job lets the started jobs finish first. It has no workspace yet.",
          meta: { writer: "controller" },
        },
        GROUP_REJECTED: endsInGroup(updates.end),
        SOURCE_FAILED: failsWithoutSource(updates.end),
        CANNOT_START: failsToStart(updates.end, jobStartReasons),
        INPUTS_RESOLVED: [
          {
            guard: "keptStepsLeftFiles",
            target: "Queued",
            description:
              "The job continues from its failed step. It uses its existing workspace or its saved files, and fails if they no longer exist.",
            meta: { writer: "controller" },
          },
          {
            target: "Queued",
            actions: [write(updates.ready), "createWorkspace"],
            description:
              "The job's dependencies are satisfied. Its steps are added to the status, and its workspace is created.",
            meta: { writer: "controller" },
          },
        ],
      },
    },
    Queued: {
      description:
        "The job is ready. It is waiting for a free slot under spec.parallelism, or for the start time of its next attempt. Its workspace is created at most a minute before that time.",
      on: {
        CANCEL: endsQueued,
        ...whileQueued,
        SLOTS_SEEN: awaitsSlot,
        DUE: {
          target: "Running",
          actions: write(updates.start),
          description: "The job has a free slot under spec.parallelism, so its first step can start.",
          meta: { writer: "controller" },
        },
      },
    },
    Running: {
      description: "The steps are running in order. The job gets its Pod when the first step can start.",
      meta: whileStepsRun.meta,
      on: {
        STEPS: [
          {
            guard: { type: "aGateIsWaiting", params: ({ event }) => event },
            target: "Suspended",
            actions: write(updates.followSteps),
            description: "A gate has started waiting. The artifacts of the steps that succeeded are recorded.",
            meta: { writer: "controller", reason: "WaitsForResume" },
          },
          {
            guard: { type: "stepsChanged", params: ({ event }) => event },
            actions: write(updates.followSteps),
            description:
              "The status of a step changed. If the step succeeded, its artifacts are recorded and replace earlier artifacts with the same name.",
            meta: { writer: "controller" },
          },
        ],
        QUEUE_SEEN: [joinsQueue, leavesQueue],
        RESTORE_STARTED: startsRestore,
        STEPS_FINISHED: [
          {
            guard: { type: "failedWithAttemptsLeft", params: ({ event }) => event },
            target: "Queued",
            actions: [write(withCause(repeat)), "createWorkspace"],
            description: "The attempt failed. The job is retried from its first step in a new workspace.",
            meta: { writer: "controller", reason: "BackingOff" },
          },
          ...steps.STEPS_FINISHED,
        ],
        CANCEL: {
          target: "Stopping",
          ...unlessCleanupJob(updates.requestStop),
          description: "The workflow is stopping. The running step is asked to stop.",
          meta: { writer: "controller", reason: updates.jobCancelReasons },
        },
        TIME_OUT: {
          target: "Stopping",
          actions: write(updates.requestStop, { reason: "Timeout" }),
          description: "The job exceeded its timeout. The running step is asked to stop.",
          meta: { writer: "controller", reason: "Timeout" },
        },
        WORKSPACE_LOST: [
          {
            guard: { type: "blockedWithAttemptsLeft", params: ({ event }) => event },
            target: "Queued",
            actions: [write(repeat, { reason: "WorkspaceLost" }), "createWorkspace"],
            description:
              "A later step needs the lost files. The job is retried from its first step in a new workspace.",
            meta: { writer: "controller", reason: "BackingOff" },
          },
          steps.WORKSPACE_LOST,
        ],
        ...whileRunning,
        SAVE_PROBLEM: staysOnPod,
        ...movesBetweenSteps,
      },
    },
    Suspended: {
      description:
        "A gate in the job is waiting to be resumed. The job's timeout keeps counting, and its files are kept.",
      meta: atGate.meta,
      on: {
        STEPS: {
          guard: { type: "stepsChanged", params: ({ event }) => event },
          target: "Running",
          actions: write(updates.followSteps),
          description: "The gate is no longer waiting.",
          meta: { writer: "controller" },
        },
        QUEUE_SEEN: leavesQueue,
        CANCEL: {
          target: "Stopping",
          ...unlessCleanupJob(updates.requestStop),
          description: "The workflow is stopping. The gate is cancelled.",
          meta: { writer: "controller", reason: updates.jobCancelReasons },
        },
        TIME_OUT: {
          target: "Stopping",
          actions: write(updates.requestStop, { reason: "Timeout" }),
          description: "The job exceeded its timeout. The gate is cancelled.",
          meta: { writer: "controller", reason: "Timeout" },
        },
        WORKSPACE_LOST: {
          guard: { type: "laterStepNeedsFiles", params: ({ event }) => event },
          target: "Stopping",
          actions: write(updates.stop, { reason: "WorkspaceLost" }),
          description:
            "The workspace was lost, and a step after the gate needs its files. The job stops waiting for approval.",
          meta: { writer: "controller", reason: "WorkspaceLost" },
        },
        SAVE_PROBLEM: staysOnPod,
        ...atGate.on,
      },
    },
    Stopping: {
      description: "The job is stopping. The running step has been asked to stop, and cleanup steps can still run.",
      meta: whileStepsRun.meta,
      on: {
        STEPS: {
          guard: { type: "stepsChanged", params: ({ event }) => event },
          actions: write(updates.setSteps),
          description:
            "A step has stopped as requested, or a cleanup step has started, changed status or been skipped.",
          meta: { writer: "controller" },
        },
        QUEUE_SEEN: leavesQueue,
        RESTORE_STARTED: startsRestore,
        SUPERSEDED: recordsReplacement,
        STEPS_ENDED: [
          {
            guard: { type: "stoppedOnRequest", params: ({ event }) => event },
            target: "Cancelled",
            actions: write(updates.stopped, { continued: false }),
            description:
              "The job has stopped at the workflow's request, and no running or cleanup steps remain. The other steps are skipped.",
            meta: { writer: "controller", reason: updates.jobCancelReasons },
          },
          {
            guard: { type: "stoppedWithAttemptsLeft", params: ({ event }) => event },
            target: "Queued",
            actions: [write(repeatStopped), "createWorkspace"],
            description:
              "The attempt could not continue, and its steps have stopped. The job is retried from its first step in a new workspace.",
            meta: { writer: "controller", reason: "BackingOff" },
          },
          {
            guard: { type: "noStepIsActive", params: ({ event }) => event },
            target: "Failed",
            actions: write(updates.stopped),
            description: "The job could not continue, and no running or cleanup steps remain.",
            meta: { writer: "controller", reason: jobAbortReasons },
          },
        ],
        SUSPENSION_SEEN: pausesCleanup<updates.JobFields>(),
        ...movesBetweenSteps,
      },
    },
    ...withParent("Finished", finished, {
      Succeeded: { tags: ["terminal"], description: "Every step succeeded." },
      Failed: { tags: ["terminal"], description: "A step failed, or the job could not start or continue." },
      Cancelled: { tags: ["terminal"], description: "The workflow was stopping, or the job was replaced." },
      Skipped: { tags: ["terminal"], description: "The job did not run." },
    }),
  },
});

export type JobSnapshot = SnapshotFrom<typeof jobMachine>;

/** A job that has not begun. Its steps are listed when it becomes ready. */
export function newJob(): JobStatus {
  return { phase: "Waiting" };
}

/** Converts between the statechart's state and the stored status. A job without a status has not started. */
export const { restore: restoreJob, toStatus: jobStatus } = stored(jobMachine, JobStatus, newJob());
