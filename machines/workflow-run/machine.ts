import { emit, type SnapshotFrom, setup } from "xstate";
import { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { cancelReasons, outputsFailedReasons } from "../job/status.ts";
import { flatten } from "../lib/flatten.ts";
import type { StoredTypes } from "../lib/meta.ts";
import { stored } from "../lib/persist.ts";
import { write } from "../lib/write.ts";
import { cannotStartReasons } from "../step/status.ts";
import { hasCleanupJobs, hasUnlimitedCleanup, isActive, sumOfJobs } from "../work/derive.ts";
import type { WorkflowRunEffect, WorkflowRunEvent } from "./events.ts";
import { endsCleanup, inheritedReason, type ParentEnding, stopWithParent } from "./parent.ts";
import { followsReuse, reuseGuards } from "./reuse.ts";
import * as updates from "./status.ts";

export type { WorkflowRunEffect, WorkflowRunEvent };

/** After a run has a reason to end, only its cleanup jobs need workspaces. */
const usesWorkspaces = (status: updates.WorkflowRunFields) => status.reason === undefined || hasCleanupJobs(status);

const base = setup({
  types: {} as StoredTypes<updates.WorkflowRunFields, WorkflowRunEvent, WorkflowRunEffect>,
  actions: {
    createSnapshot: emit((_, { name }: { name: string }) => ({ type: "createSnapshot" as const, name })),
  },
  guards: {
    ...reuseGuards,
    /** A job differs from the stored status. */
    jobsChanged: ({ context }, members: updates.Members) => updates.jobsChanged(context.status, members),
    /** Every job has ended, and none was cancelled, was skipped by a stop, or failed without continue-on-error. */
    everyJobSucceeded: ({ context }) => sumOfJobs(Object.values(context.status.jobs ?? {})) === "Succeeded",
    /**
     * Every job has ended, and at least one was cancelled, was skipped by a stop, or failed without continue-on-error.
     */
    aJobFailed: ({ context }) => sumOfJobs(Object.values(context.status.jobs ?? {})) === "Failed",
    /** A job is running, waiting at a gate, or stopping. */
    aJobIsActive: ({ context }) => Object.values(context.status.jobs ?? {}).some(isActive),
    /** Every job has ended, including the cleanup jobs. */
    everyJobEnded: ({ context }) => Object.values(context.status.jobs ?? {}).every(({ phase }) => hasEnded(phase)),
    /** A WorkflowAction or spec.suspend has suspended the run. */
    isSuspended: ({ context }) => context.status.suspended === true,
    /** The run was never suspended, or was resumed. */
    isNotSuspended: ({ context }) => context.status.suspended !== true,
    /** spec.suspend has not been applied yet. It applies once, so that it does not undo a Resume. */
    specDidNotSuspend: ({ context }) => context.status.observedSpecSuspend !== true,
    /** No user or concurrency group has ended this attempt. The calling run may have. */
    noOwnShutdown: ({ context }) => !updates.hasOwnShutdown(context.status),
    /** The run was stopped, and it has cleanup jobs or is waiting for a called Workflow. */
    hasUnlimitedCleanup: ({ context }) => hasUnlimitedCleanup(context.status),
    /** This attempt was not terminated, or only by the calling run. */
    noOwnTerminate: ({ context }) => context.status.shutdown !== "Terminate" || !updates.hasOwnShutdown(context.status),
    /** The calling job is stopping, and the parent was not terminated. */
    parentAllowsCleanup: (_, event: ParentEnding) => inheritedReason(event) !== "Terminated",
    /** The parent was terminated or no longer waits, or the parent timed out while this run has cleanup jobs. */
    parentEndsCleanup: ({ context }, event: ParentEnding) => endsCleanup(context.status, event),
    /** One of these actions is recorded. */
    hasRecordedAction: ({ context }, { uids }: { uids: readonly string[] }) =>
      updates.hasRecordedAction(context.status, uids),
    /** Jobs can still run, and the WorkspaceReady condition does not report this yet. */
    waitMessageChanged: ({ context }, wait: updates.WorkspaceWait) =>
      usesWorkspaces(context.status) && updates.conditionChanged(context.status, updates.workspaceWaits(wait)),
    /** Jobs can still run, and the WorkspaceReady condition reports that a job is waiting. */
    isWaitingForWorkspace: ({ context }) =>
      usesWorkspaces(context.status) && updates.isWaitingForWorkspace(context.status),
  },
});

const superseded = {
  target: "Stopping",
  actions: write(updates.leaveGroup),
  description: "The run is stopped because it lost its place in its concurrency group.",
  meta: { writer: "controller", reason: "Stopped" },
} as const;

const statechart = base.createStateConfig({
  states: {
    Pending: {
      description:
        "The controller is fetching and validating the Workflows and Actions that the run uses, and saving a snapshot of them.",
      on: {
        SUSPEND: {
          guard: "isNotSuspended",
          actions: write(updates.suspend),
          description: "The run will start suspended.",
          meta: { writer: "controller", reason: "Suspended" },
        },
        RESUME: {
          guard: "isSuspended",
          actions: write(updates.resume),
          description: "The run will no longer start suspended.",
          meta: { writer: "controller", reason: "Resumed" },
        },
        SPEC_SUSPEND: {
          guard: "specDidNotSuspend",
          actions: write(updates.suspendBySpec),
          description: "The run will start suspended because spec.suspend is set.",
          meta: { writer: "controller", reason: "Suspended" },
        },
        STOP: {
          target: "Failed",
          actions: write(updates.shutDownNow, { shutdown: "Stop" }),
          description: "The run was stopped before it started.",
          meta: { writer: "controller", reason: "Stopped" },
        },
        TERMINATE: {
          target: "Failed",
          actions: write(updates.shutDownNow, { shutdown: "Terminate" }),
          description: "The run was terminated before it started.",
          meta: { writer: "controller", reason: "Terminated" },
        },
        PARENT_ENDING: {
          target: "Failed",
          actions: write(updates.shutDownNow, { shutdown: "Terminate", byCaller: true }),
          description: "The parent no longer needs the run, which has nothing to clean up.",
          meta: { writer: "controller", reason: "Terminated" },
        },
        FREEZE: {
          actions: { type: "createSnapshot", params: ({ event }) => event },
          description:
            "The controller saves a snapshot of the Workflows and Actions that the run uses. The next reconcile reads that snapshot.",
          meta: { writer: "controller" },
        },
        START: [
          {
            guard: "isSuspended",
            target: "Suspended",
            actions: write(updates.start),
            description:
              "The run starts suspended. Its jobs are added to the status and the timeout starts counting, but no job starts.",
            meta: { writer: "controller" },
          },
          {
            target: "Running",
            actions: write(updates.start),
            description: "The job graph is known. The jobs are added to the status, and the timeout starts counting.",
            meta: { writer: "controller" },
          },
        ],
        INVALID: {
          target: "Failed",
          actions: write(updates.fail),
          description:
            "The workflow is invalid, refers to an object that does not exist, or cannot reuse the earlier run.",
          meta: { writer: "controller", reason: updates.invalidReasons },
        },
      },
    },
    started: {
      description: "The run has active jobs, which may include cleanup jobs.",
      states: {
        notStopping: {
          description: "The run has not been asked to stop. It may be suspended.",
          states: {
            Running: {
              description: "Jobs are running or waiting to start.",
              on: {
                SUPERSEDED: superseded,
                JOBS_SUCCEEDED: {
                  guard: "everyJobSucceeded",
                  target: "Succeeded",
                  actions: write(updates.succeed),
                  description: "Every job succeeded. The run's outputs are recorded.",
                  meta: { writer: "controller", reason: "RunCompleted" },
                },
                OUTPUTS_FAILED: {
                  guard: "everyJobSucceeded",
                  target: "Failed",
                  actions: write(updates.fail),
                  description:
                    "Every job succeeded, but an output of the run has no value, is too large, or does not identify one artifact.",
                  meta: {
                    writer: "controller",
                    reason: [...outputsFailedReasons, "ArtifactMissing", "ArtifactAmbiguous"],
                  },
                },
                JOB_FAILED: {
                  guard: "aJobFailed",
                  target: "Failed",
                  actions: write(updates.failByJob),
                  description: "Every job has finished, and at least one did not succeed.",
                  meta: { writer: "controller", reason: ["JobFailed", "WorkspaceLost", ...cannotStartReasons] },
                },
                SUSPEND: {
                  target: "Suspended",
                  actions: write(updates.suspend),
                  description: "The run is suspended. Running steps continue, but nothing new starts.",
                  meta: { writer: "controller", reason: "Suspended" },
                },
              },
            },
            Suspended: {
              description:
                "Running steps continue, but nothing new starts. The run cannot finish until it is resumed or stopped.",
              on: {
                SUPERSEDED: superseded,
                RESUME: {
                  target: "Running",
                  actions: write(updates.resume),
                  description: "The run resumes.",
                  meta: { writer: "controller", reason: "Resumed" },
                },
              },
            },
          },
          on: {
            PARENT_ENDING: [
              {
                guard: { type: "parentAllowsCleanup", params: ({ event }) => event },
                target: "Stopping",
                actions: write(stopWithParent),
                description: "The run is stopped with its calling job. Cleanup jobs can still run.",
                meta: { writer: "controller", reason: ["Stopped", "TimedOut"] },
              },
              {
                guard: "aJobIsActive",
                target: "Stopping",
                actions: write(stopWithParent),
                description: "The parent was terminated or no longer waits. Running jobs are asked to stop.",
                meta: { writer: "controller", reason: "Terminated" },
              },
              {
                target: "Failed",
                actions: write(updates.shutDownNow, { shutdown: "Terminate", byCaller: true }),
                description: "The parent was terminated or no longer waits, and no job is running.",
                meta: { writer: "controller", reason: "Terminated" },
              },
            ],
            TIME_OUT: {
              target: "Stopping",
              actions: write(updates.timeOut),
              description:
                "The run exceeded spec.timeout. Running jobs are asked to stop, cleanup jobs get their timeouts or five minutes, and the other jobs are skipped.",
              meta: { writer: "controller", reason: "TimedOut" },
            },
            STOP: {
              target: "Stopping",
              actions: write(updates.shutDown, { shutdown: "Stop" }),
              description:
                "The run is stopped. Running jobs are asked to stop, cleanup jobs can still run, and the other jobs are skipped.",
              meta: { writer: "controller", reason: "Stopped" },
            },
            TERMINATE: [
              {
                guard: "aJobIsActive",
                target: "Stopping",
                actions: write(updates.shutDown, { shutdown: "Terminate" }),
                description: "The run is terminated. Running jobs are asked to stop, and the other jobs are skipped.",
                meta: { writer: "controller", reason: "Terminated" },
              },
              {
                target: "Failed",
                actions: write(updates.shutDownNow, { shutdown: "Terminate" }),
                description: "The run is terminated, and no job is running.",
                meta: { writer: "controller", reason: "Terminated" },
              },
            ],
            REUSE_SEEN: followsReuse,
          },
        },
        Stopping: {
          description: "The running jobs have been asked to stop, and some have not finished yet.",
          on: {
            SUSPEND: {
              guard: "isNotSuspended",
              actions: write(updates.suspend),
              description: "The suspension is recorded, but the run continues to stop.",
              meta: { writer: "controller", reason: "Suspended" },
            },
            RESUME: {
              guard: "isSuspended",
              actions: write(updates.resume),
              description: "The suspension is cleared, and the run continues to stop.",
              meta: { writer: "controller", reason: "Resumed" },
            },
            SUPERSEDED: {
              guard: "noOwnShutdown",
              actions: write(updates.shutDown, { shutdown: "Stop" }),
              description:
                "The run is already stopping, with its caller or after a timeout. The replacement is recorded, so that no caller retries the run.",
              meta: { writer: "controller" },
            },
            JOBS_ENDED: {
              guard: "everyJobEnded",
              target: "Failed",
              actions: write(updates.stopped),
              description: "No running or cleanup jobs remain.",
              meta: { writer: "controller", reason: cancelReasons },
            },
            PARENT_ENDING: {
              guard: { type: "parentEndsCleanup", params: ({ event }) => event },
              actions: write(stopWithParent),
              description: "The parent's timeout limits the run's cleanup, and the parent's termination ends it.",
              meta: { writer: "controller", reason: ["TimedOut", "Terminated"] },
            },
            TIME_OUT: {
              guard: "hasUnlimitedCleanup",
              actions: write(updates.timeOut),
              description:
                "The run was stopped, and its cleanup jobs exceeded spec.timeout. They get their timeouts or five more minutes.",
              meta: { writer: "controller", reason: "TimedOut" },
            },
            STOP: {
              guard: "noOwnShutdown",
              actions: write(updates.shutDown, { shutdown: "Stop" }),
              description:
                "The run is already stopping, with its caller or after a timeout. The Stop is recorded, so that no caller retries the run.",
              meta: { writer: "controller" },
            },
            TERMINATE: {
              guard: "noOwnTerminate",
              actions: write(updates.shutDown, { shutdown: "Terminate" }),
              description: "The run is already stopping, and is now terminated immediately.",
              meta: { writer: "controller", reason: "Terminated" },
            },
          },
        },
      },
      on: {
        JOBS: {
          guard: { type: "jobsChanged", params: ({ event }) => event },
          actions: write(updates.setJobs),
          description: "The status of a job changed, or a job has fetched a Git source.",
          meta: { writer: "controller" },
        },
        WORKSPACE_WAITS: {
          guard: { type: "waitMessageChanged", params: ({ event }) => event },
          actions: write(updates.waitForWorkspace),
          description: "A running job is waiting for its workspace.",
          meta: { writer: "controller", reason: ["WorkspaceCapacity", "RuntimeNotFound"] },
        },
        WORKSPACE_READY: {
          guard: "isWaitingForWorkspace",
          actions: write(updates.endWaiting),
          description: "No running job is waiting for its workspace any longer.",
          meta: { writer: "controller", reason: "WorkspaceAvailable" },
        },
      },
    },
    Succeeded: {
      tags: ["terminal"],
      description: "Every job succeeded.",
      on: {
        RETRY: {
          target: "Running",
          actions: write(updates.retry),
          description: "The next attempt begins, and reruns jobs that had succeeded.",
          meta: { writer: "controller", reopens: true },
        },
      },
    },
    Failed: {
      tags: ["terminal"],
      description: "A job did not succeed, the run was stopped, or the run could never start.",
      on: {
        RETRY: {
          target: "Running",
          actions: write(updates.retry),
          description: "The next attempt begins, and reruns the jobs that did not complete.",
          meta: { writer: "controller", reopens: true },
        },
      },
    },
  },
  // In every state, WorkflowActions are recorded with their outcome before their status is updated, and removed
  // afterwards.
  on: {
    RECORD_ACTIONS: {
      actions: write(updates.record),
      description:
        "The result of each WorkflowAction is recorded in the run's status before the WorkflowAction itself is updated.",
      meta: { writer: "controller" },
    },
    FORGET_ACTIONS: {
      guard: { type: "hasRecordedAction", params: ({ event }) => event },
      actions: write(updates.forgetActions),
      description: "WorkflowActions that have finished or were deleted are removed from status.appliedActions.",
      meta: { writer: "controller" },
    },
  },
});

/** The lifecycle of a WorkflowRun. Its phase is derived from its jobs. */
export const workflowRunMachine = base.createMachine({
  id: "workflow-run",
  description: "A WorkflowRun executes a graph of jobs. It finishes when all of its jobs have finished.",
  context: { status: {} },
  initial: "Pending",
  states: flatten(statechart),
});

export type WorkflowRunSnapshot = SnapshotFrom<typeof workflowRunMachine>;

/** Converts between the statechart's state and the stored status. A run without a status is new. */
export const { restore: restoreWorkflowRun, toStatus: workflowRunStatus } = stored(
  workflowRunMachine,
  WorkflowRunStatus,
  { phase: "Pending" },
);
