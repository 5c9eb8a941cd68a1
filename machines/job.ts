import type { SnapshotFrom } from "xstate";
import { JobStatus } from "#api/kinds/workflow-run.ts";
import { charts } from "./job-parts.ts";
import * as moves from "./job-status.ts";
import { whileQueued, whileRunning } from "./job-workspace.ts";
import { stored } from "./lib/persist.ts";
import { write } from "./lib/write.ts";
import { followsSteps } from "./work/chain.ts";
import { neverBegins } from "./work/turn.ts";

export type { JobEffect, JobEvent } from "./job-parts.ts";

/** The life of a job with steps: its phase follows from theirs. */
export const jobMachine = charts.createMachine({
  id: "job",
  description: "A job is a chain of steps that share one workspace; its phase follows from theirs.",
  context: { status: {} },
  initial: "Waiting",
  states: {
    Waiting: {
      description: "Jobs that it needs have not ended yet.",
      on: {
        READY: {
          target: "Queued",
          actions: [write(moves.ready), "createWorkspace"],
          description: "Everything that it needs is there: its steps are listed, its workspace is created.",
          meta: { writer: "controller" },
        },
        ...neverBegins({ fail: moves.end, skip: moves.end, skipReasons: moves.jobSkipReasons }),
      },
    },
    Queued: {
      description:
        "Ready; waits for a place under spec.parallelism, or for the time of its next attempt. Its workspace exists or is being created.",
      on: {
        START: {
          target: "Running",
          actions: write(moves.start),
          description: "There is a place for it: its first step may start.",
          meta: { writer: "controller" },
        },
        SKIP: {
          target: "Skipped",
          actions: write(moves.end),
          description: "The workflow ends before there was a place for it.",
          meta: { writer: "controller", reason: moves.jobSkipReasons },
        },
        ...whileQueued,
      },
    },
    Running: {
      description: "Its steps run one after the other.",
      on: {
        STEPS: [
          {
            guard: { type: "aGateWaits", params: ({ event }) => event },
            target: "Suspended",
            actions: write(moves.followSteps),
            description: "A gate waits from now on; artifacts of a step that succeeded replace those of the same name.",
            meta: { writer: "controller", reason: "WaitsForResume" },
          },
          {
            guard: { type: "stepsChanged", params: ({ event }) => event },
            actions: write(moves.followSteps),
            description: "A step moved; artifacts of a step that succeeded replace those of the same name.",
            meta: { writer: "controller" },
          },
        ],
        ...followsSteps({ succeed: moves.succeed, fail: moves.close }),
        ...whileRunning,
        TIME_OUT: {
          target: "Stopping",
          actions: write(moves.askToEnd, { reason: "Timeout" }),
          description: "It took longer than its timeout: the step at work is asked to end.",
          meta: { writer: "controller", reason: "Timeout" },
        },
        RETRY: {
          guard: "mayRepeat",
          target: "Queued",
          actions: [write(moves.repeat), "createWorkspace"],
          description: "The attempt failed: another one, from the first step, in a new workspace.",
          meta: { writer: "controller", reason: "BackingOff" },
        },
        CANCEL: {
          target: "Stopping",
          actions: write(moves.askToEnd),
          description: "The workflow must end: the step at work is asked to.",
          meta: { writer: "controller", reason: moves.jobCancelReasons },
        },
      },
    },
    Suspended: {
      description: "A gate of it waits for a Resume; its time goes on, and its files stay.",
      on: {
        STEPS: {
          guard: { type: "stepsChanged", params: ({ event }) => event },
          target: "Running",
          actions: write(moves.followSteps),
          description: "The gate waits no longer.",
          meta: { writer: "controller" },
        },
        TIME_OUT: {
          target: "Stopping",
          actions: write(moves.askToEnd, { reason: "Timeout" }),
          description: "It took longer than its timeout: the gate has to end.",
          meta: { writer: "controller", reason: "Timeout" },
        },
        WORKSPACE_LOST: {
          target: "Stopping",
          actions: write(moves.stop, { reason: "WorkspaceLost" }),
          description:
            "Its files are gone and a step behind the gate would need them: nobody is asked for leave any more.",
          meta: { writer: "controller", reason: "WorkspaceLost" },
        },
        CANCEL: {
          target: "Stopping",
          actions: write(moves.askToEnd),
          description: "The workflow must end, and the gate with it.",
          meta: { writer: "controller", reason: moves.jobCancelReasons },
        },
      },
    },
    Stopping: {
      description: "It must end: the step at work was asked to, and steps that clean up may still run.",
      on: {
        STEPS: {
          guard: { type: "stepsChanged", params: ({ event }) => event },
          actions: write(moves.setSteps),
          description: "A step ended as asked; one that cleans up began, moved, or does not apply.",
          meta: { writer: "controller" },
        },
        STEPS_ENDED: [
          {
            guard: "endedAsAsked",
            target: "Cancelled",
            actions: write(moves.stopped, { continued: false }),
            description:
              "No step is at work or is to clean up any more, as the workflow wanted; the others are skipped.",
            meta: { writer: "controller", reason: moves.jobCancelReasons },
          },
          {
            guard: "noStepIsActive",
            target: "Failed",
            actions: write(moves.stopped),
            description: "No step is at work or is to clean up any more in a job that could not go on.",
            meta: { writer: "controller", reason: ["NameCollision", "ChildRefused", "WorkspaceLost", "Timeout"] },
          },
        ],
        RETRY: {
          guard: "mayRepeat",
          target: "Queued",
          actions: [write(moves.repeat), "createWorkspace"],
          description: "The step has ended as asked, and the job may begin again: another attempt in a new workspace.",
          meta: { writer: "controller", reason: "BackingOff" },
        },
      },
    },
    Succeeded: { tags: ["terminal"], description: "Every step ended well." },
    Failed: { tags: ["terminal"], description: "A step ended badly, or the job could not be started or continued." },
    Cancelled: { tags: ["terminal"], description: "It was ended because the workflow had to end." },
    Skipped: { tags: ["terminal"], description: "It never ran." },
  },
});

export type JobSnapshot = SnapshotFrom<typeof jobMachine>;

/** A job that has not begun. Its steps are listed when it becomes ready. */
export function newJob(): JobStatus {
  return { phase: "Waiting" };
}

/** How its state is stored; without a status the job has not begun. */
export const { restore: restoreJob, toStatus: jobStatus } = stored(jobMachine, JobStatus, newJob());
