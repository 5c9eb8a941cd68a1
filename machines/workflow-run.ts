import { emit, type SnapshotFrom, setup } from "xstate";
import { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { cleansUp, isActive, sumOfJobs } from "./derive.ts";
import { cancelReasons, outputsFailedReasons } from "./job-status.ts";
import { flatten } from "./lib/flatten.ts";
import type { TransitionMeta } from "./lib/meta.ts";
import { stored } from "./lib/persist.ts";
import { write } from "./lib/write.ts";
import { cannotStartReasons } from "./step-status.ts";
import type { WorkflowRunEffect, WorkflowRunEvent } from "./workflow-run-events.ts";
import * as moves from "./workflow-run-status.ts";

export type { WorkflowRunEffect, WorkflowRunEvent };

export interface WorkflowRunContext {
  /** Everything of the status but the phase, which is the state. */
  status: moves.WorkflowRunFields;
}

const charts = setup({
  types: {
    context: {} as WorkflowRunContext,
    events: {} as WorkflowRunEvent,
    emitted: {} as WorkflowRunEffect,
    tags: {} as "terminal",
    transitionMeta: {} as TransitionMeta,
  },
  actions: {
    createSnapshot: emit((_, { name }: { name: string }) => ({ type: "createSnapshot" as const, name })),
  },
  guards: {
    /** A job differs from what stands there. */
    jobsChanged: ({ context }, members: moves.Members) => moves.jobsChanged(context.status, members),
    everyJobSucceeded: ({ context }) => sumOfJobs(Object.values(context.status.jobs ?? {})) === "Succeeded",
    aJobFailed: ({ context }) => sumOfJobs(Object.values(context.status.jobs ?? {})) === "Failed",
    aJobIsActive: ({ context }) => Object.values(context.status.jobs ?? {}).some(isActive),
    everyJobEnded: ({ context }) => Object.values(context.status.jobs ?? {}).every(({ phase }) => hasEnded(phase)),
    isSuspended: ({ context }) => context.status.suspended === true,
    isNotSuspended: ({ context }) => context.status.suspended !== true,
    /** spec.suspend was not true when it was last honoured. */
    specDidNotSuspend: ({ context }) => context.status.observedSpecSuspend !== true,
    specSuspended: ({ context }) => context.status.observedSpecSuspend === true,
    notAskedToEnd: ({ context }) => context.status.shutdown === undefined,
    /** It was stopped, and jobs that clean up were not asked to end. */
    cleansUp: ({ context }) => cleansUp(context.status),
    notTerminated: ({ context }) => context.status.shutdown !== "Terminate",
    /** One of these actions is recorded. */
    knowsAny: ({ context }, { uids }: { uids: readonly string[] }) => moves.knowsAny(context.status, uids),
    /** The condition WorkspaceReady does not say this yet. */
    waitIsNews: ({ context }, { message }: { message: string }) =>
      moves.isNews(context.status, moves.workspaceWaits(message)),
    /** The condition WorkspaceReady says that a job waits. */
    waited: ({ context }) => moves.waited(context.status),
  },
});

const chart = charts.createStateConfig({
  states: {
    Pending: {
      description: "Its graph is not known yet: templates are fetched, checked and frozen.",
      on: {
        FREEZE: {
          actions: { type: "createSnapshot", params: ({ event }) => event },
          description: "Templates are referenced: a copy is frozen first, the next pass starts from it.",
          meta: { writer: "controller" },
        },
        START: [
          {
            guard: "isSuspended",
            target: "Suspended",
            actions: write(moves.start),
            description: "The graph is known: its jobs are listed, the time begins to count, and nothing starts.",
            meta: { writer: "controller" },
          },
          {
            target: "Running",
            actions: write(moves.start),
            description: "The graph is known: its jobs are listed, the time begins to count.",
            meta: { writer: "controller" },
          },
        ],
        STOP: {
          target: "Failed",
          actions: write(moves.shutDownNow, { shutdown: "Stop" }),
          description: "It is stopped before it began.",
          meta: { writer: "controller", reason: "Stopped" },
        },
        TERMINATE: {
          target: "Failed",
          actions: write(moves.shutDownNow, { shutdown: "Terminate" }),
          description: "It is terminated before it began.",
          meta: { writer: "controller", reason: "Terminated" },
        },
        SUSPEND: {
          guard: "isNotSuspended",
          actions: write(moves.suspend),
          description: "It will begin suspended.",
          meta: { writer: "controller", reason: "Suspended" },
        },
        RESUME: {
          guard: "isSuspended",
          actions: write(moves.resume),
          description: "It will not begin suspended.",
          meta: { writer: "controller", reason: "Resumed" },
        },
        SPEC_SUSPEND: {
          guard: "specDidNotSuspend",
          actions: write(moves.followSpec, { wanted: true }),
          description: "It is to start suspended, as spec.suspend says.",
          meta: { writer: "controller", reason: "Suspended" },
        },
        SPEC_RESUME: {
          guard: "specSuspended",
          actions: write(moves.followSpec, { wanted: false }),
          description: "spec.suspend was taken away before it began.",
          meta: { writer: "controller", reason: "Resumed" },
        },
        INVALID: {
          target: "Failed",
          actions: write(moves.fail),
          description: "It cannot be run as it is written, or what it refers to does not exist.",
          meta: { writer: "controller", reason: moves.invalidReasons },
        },
      },
    },
    begun: {
      description: "It has jobs that move; those that clean up, too.",
      states: {
        open: {
          description: "As long as nobody has asked it to end, suspended or not.",
          states: {
            Running: {
              description: "Jobs are at work or wait for their turn.",
              on: {
                JOBS_SUCCEEDED: {
                  guard: "everyJobSucceeded",
                  target: "Succeeded",
                  actions: write(moves.succeed),
                  description: "Every job ended well; the outputs of the run are recorded.",
                  meta: { writer: "controller", reason: "RunCompleted" },
                },
                OUTPUTS_FAILED: {
                  guard: "everyJobSucceeded",
                  target: "Failed",
                  actions: write(moves.fail),
                  description: "Every job ended well, but an output of the run has no value or does not fit.",
                  meta: { writer: "controller", reason: outputsFailedReasons },
                },
                JOB_FAILED: {
                  guard: "aJobFailed",
                  target: "Failed",
                  actions: write(moves.failByJob),
                  description: "Every job ended, not all of them well.",
                  meta: { writer: "controller", reason: ["JobFailed", "WorkspaceLost", ...cannotStartReasons] },
                },
                SUSPEND: {
                  target: "Suspended",
                  actions: write(moves.suspend),
                  description: "Nothing new is started; what runs goes on.",
                  meta: { writer: "controller", reason: "Suspended" },
                },
                SPEC_SUSPEND: {
                  guard: "specDidNotSuspend",
                  target: "Suspended",
                  actions: write(moves.followSpec, { wanted: true }),
                  description: "Nothing new is started, as spec.suspend says.",
                  meta: { writer: "controller", reason: "Suspended" },
                },
                SPEC_RESUME: {
                  guard: "specSuspended",
                  actions: write(moves.followSpec, { wanted: false }),
                  description: "spec.suspend was taken away; it was resumed before.",
                  meta: { writer: "controller" },
                },
              },
            },
            Suspended: {
              description: "Jobs at work go on and nothing new is started; it ends when it was resumed, or is stopped.",
              on: {
                RESUME: {
                  target: "Running",
                  actions: write(moves.resume),
                  description: "It goes on.",
                  meta: { writer: "controller", reason: "Resumed" },
                },
                SPEC_SUSPEND: {
                  guard: "specDidNotSuspend",
                  actions: write(moves.followSpec, { wanted: true }),
                  description: "spec.suspend says so, too.",
                  meta: { writer: "controller" },
                },
                SPEC_RESUME: {
                  guard: "specSuspended",
                  target: "Running",
                  actions: write(moves.followSpec, { wanted: false }),
                  description: "It goes on, as spec.suspend says.",
                  meta: { writer: "controller", reason: "Resumed" },
                },
              },
            },
          },
          on: {
            TIME_OUT: [
              {
                guard: "aJobIsActive",
                target: "Stopping",
                actions: write(moves.stop, { reason: "TimedOut" }),
                description: "It took longer than spec.timeout: jobs at work are asked to end, the others are skipped.",
                meta: { writer: "controller", reason: "TimedOut" },
              },
              {
                target: "Failed",
                actions: write(moves.fail, { reason: "TimedOut" }),
                description: "It took longer than spec.timeout, and no job is at work.",
                meta: { writer: "controller", reason: "TimedOut" },
              },
            ],
            STOP: {
              target: "Stopping",
              actions: write(moves.shutDown, { shutdown: "Stop" }),
              description:
                "It is stopped: jobs at work are asked to end, jobs that clean up may run, the others are skipped.",
              meta: { writer: "controller", reason: "Stopped" },
            },
            TERMINATE: [
              {
                guard: "aJobIsActive",
                target: "Stopping",
                actions: write(moves.shutDown, { shutdown: "Terminate" }),
                description: "It is terminated: jobs at work are asked to end, the others are skipped.",
                meta: { writer: "controller", reason: "Terminated" },
              },
              {
                target: "Failed",
                actions: write(moves.shutDownNow, { shutdown: "Terminate" }),
                description: "It is terminated, and no job is at work.",
                meta: { writer: "controller", reason: "Terminated" },
              },
            ],
          },
        },
        Stopping: {
          description: "Jobs at work were asked to end and have not all ended yet.",
          on: {
            SUSPEND: {
              guard: "isNotSuspended",
              actions: write(moves.suspend),
              description: "It ends all the same; that it is suspended is noted.",
              meta: { writer: "controller", reason: "Suspended" },
            },
            RESUME: {
              guard: "isSuspended",
              actions: write(moves.resume),
              description: "The mark is taken away; it ends all the same.",
              meta: { writer: "controller", reason: "Resumed" },
            },
            SPEC_SUSPEND: {
              guard: "specDidNotSuspend",
              actions: write(moves.followSpec, { wanted: true }),
              description: "It ends all the same; spec.suspend is noted.",
              meta: { writer: "controller", reason: "Suspended" },
            },
            SPEC_RESUME: {
              guard: "specSuspended",
              actions: write(moves.followSpec, { wanted: false }),
              description: "It ends all the same; spec.suspend is noted.",
              meta: { writer: "controller", reason: "Resumed" },
            },
            TIME_OUT: {
              guard: "cleansUp",
              actions: write(moves.stop, { reason: "TimedOut" }),
              description:
                "It was stopped, and jobs that clean up took longer than spec.timeout: they are asked to end.",
              meta: { writer: "controller", reason: "TimedOut" },
            },
            STOP: {
              guard: "notAskedToEnd",
              actions: write(moves.shutDown, { shutdown: "Stop" }),
              description: "It is ending already, for lack of time: that it is to stop is noted.",
              meta: { writer: "controller" },
            },
            TERMINATE: {
              guard: "notTerminated",
              actions: write(moves.shutDown, { shutdown: "Terminate" }),
              description: "It is ending already, and now at once.",
              meta: { writer: "controller", reason: "Terminated" },
            },
            JOBS_ENDED: {
              guard: "everyJobEnded",
              target: "Failed",
              actions: write(moves.stopped),
              description: "No job is at work or is to clean up any more.",
              meta: { writer: "controller", reason: cancelReasons },
            },
          },
        },
      },
      on: {
        JOBS: {
          guard: { type: "jobsChanged", params: ({ event }) => event },
          actions: write(moves.setJobs),
          description: "A job moved.",
          meta: { writer: "controller" },
        },
        WORKSPACE_WAITS: {
          guard: { type: "waitIsNews", params: ({ event }) => event },
          actions: write(moves.waitForWorkspace),
          description: "A running job waits for a place for its files.",
          meta: { writer: "controller", reason: "WorkspaceCapacity" },
        },
        WORKSPACE_READY: {
          guard: "waited",
          actions: write(moves.endWaiting),
          description: "No running job waits for that any more.",
          meta: { writer: "controller", reason: "WorkspaceAvailable" },
        },
      },
    },
    Succeeded: {
      tags: ["terminal"],
      description: "Every job ended well.",
      on: {
        RETRY: {
          target: "Running",
          actions: write(moves.retry),
          description: "Jobs that succeeded run again: the next attempt begins.",
          meta: { writer: "controller", reopens: true },
        },
      },
    },
    Failed: {
      tags: ["terminal"],
      description: "A job did not end well, or the run was ended, or it never could run.",
      on: {
        RETRY: {
          target: "Running",
          actions: write(moves.retry),
          description: "Jobs that have something left to do run again: the next attempt begins.",
          meta: { writer: "controller", reopens: true },
        },
      },
    },
  },
  // In every state: actions are stored with their outcome before they are told, and forgotten afterwards.
  on: {
    RECORD_ACTIONS: {
      actions: write(moves.record),
      description: "What was made of WorkflowActions is stored, before they are told.",
      meta: { writer: "controller" },
    },
    FORGET_ACTIONS: {
      guard: { type: "knowsAny", params: ({ event }) => event },
      actions: write(moves.forgetActions),
      description: "Actions that were told, or are gone, need no record any more.",
      meta: { writer: "controller" },
    },
  },
});

/** The life of a WorkflowRun: its phase follows from its jobs. */
export const workflowRunMachine = charts.createMachine({
  id: "workflow-run",
  description: "A WorkflowRun is a graph of jobs; it has ended when all of them have.",
  context: { status: {} },
  initial: "Pending",
  states: flatten(chart),
});

export type WorkflowRunSnapshot = SnapshotFrom<typeof workflowRunMachine>;

/** How its state is stored; without a status the run has just been created. */
export const { restore: restoreWorkflowRun, toStatus: workflowRunStatus } = stored(
  workflowRunMachine,
  WorkflowRunStatus,
  { phase: "Pending" },
);
