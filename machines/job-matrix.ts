import { type SnapshotFrom, setup } from "xstate";
import { type FormerInstance, JobStatus } from "#api/kinds/workflow-run.ts";
import * as moves from "./job-status.ts";
import type { TransitionMeta } from "./lib/meta.ts";
import { stored } from "./lib/persist.ts";
import { write } from "./lib/write.ts";
import { type CannotStartReason, cannotStartReasons } from "./step-status.ts";
import { neverBegins } from "./work/turn.ts";

/** The reasons why a matrix job fails. The job takes its instance's reason if that is more specific than JobFailed. */
export const instanceFailedReasons = ["JobFailed", "WorkspaceLost", ...cannotStartReasons] as const;
export type InstanceFailedReason = (typeof instanceFailedReasons)[number];

/** The workflow-run controller sends every event. `now` is milliseconds since the epoch. */
export type JobMatrixEvent =
  /**
   * The jobs in `needs` have finished, `if` is true, and the matrix is known. `former` lists instances that are no longer in it.
   */
  | { type: "EXPAND"; instances: number; former?: FormerInstance[]; now: number }
  /** The job is due, but its matrix has no values. */
  | { type: "CANNOT_START"; reason: CannotStartReason; message: string; continued?: boolean; now: number }
  /** The job will never run. */
  | { type: "SKIP"; reason: moves.JobSkipReason; message: string; now: number }
  /** Derived: every instance succeeded. `outputs` are their merged outputs. */
  | { type: "INSTANCES_SUCCEEDED"; outputs?: Record<string, string>; now: number }
  /** Derived: every instance finished, and at least one did not succeed. */
  | {
      type: "INSTANCE_FAILED";
      reason: InstanceFailedReason;
      message: string;
      outputs?: Record<string, string>;
      now: number;
    }
  /** Derived: every instance ended because the workflow is stopping. */
  | {
      type: "INSTANCES_CANCELLED";
      reason: moves.JobCancelReason;
      message: string;
      outputs?: Record<string, string>;
      now: number;
    };

export interface JobMatrixContext {
  /** The status without the phase, which is the state. */
  status: moves.JobFields;
}

/** The lifecycle of a matrix job. Its instances are separate entries in `status.jobs`. */
export const jobMatrixMachine = setup({
  types: {
    context: {} as JobMatrixContext,
    events: {} as JobMatrixEvent,
    tags: {} as "terminal",
    transitionMeta: {} as TransitionMeta,
  },
}).createMachine({
  id: "job-matrix",
  description:
    "A matrix job represents a group of instances. The instances do the work, and the job's phase is derived from their phases.",
  context: { status: {} },
  initial: "Waiting",
  states: {
    Waiting: {
      description: "The job is waiting for the jobs in `needs` to finish.",
      on: {
        EXPAND: {
          target: "Running",
          actions: write(moves.expand),
          description: "The job's dependencies are satisfied. Its instances are added to the status.",
          meta: { writer: "controller" },
        },
        ...neverBegins({ fail: moves.close, skip: moves.close, skipReasons: moves.jobSkipReasons }),
      },
    },
    Running: {
      description: "The instances are running or waiting to start.",
      on: {
        INSTANCES_SUCCEEDED: {
          target: "Succeeded",
          actions: write(moves.succeed),
          description: "Every instance succeeded. Their outputs are merged.",
          meta: { writer: "controller" },
        },
        INSTANCE_FAILED: {
          target: "Failed",
          actions: write(moves.close),
          description: "Every instance has finished, and at least one did not succeed.",
          meta: { writer: "controller", reason: instanceFailedReasons },
        },
        INSTANCES_CANCELLED: {
          target: "Cancelled",
          actions: write(moves.close),
          description: "Every instance has finished because the workflow is stopping.",
          meta: { writer: "controller", reason: moves.jobCancelReasons },
        },
      },
    },
    Succeeded: { tags: ["terminal"], description: "Every instance succeeded." },
    Failed: { tags: ["terminal"], description: "An instance failed, or the matrix could not be evaluated." },
    Cancelled: { tags: ["terminal"], description: "The instances were cancelled because the workflow was stopping." },
    Skipped: { tags: ["terminal"], description: "The job did not run." },
  },
});

export type JobMatrixSnapshot = SnapshotFrom<typeof jobMatrixMachine>;

/** Converts between the statechart's state and the stored status. A job without a status has not started. */
export const { restore: restoreJobMatrix, toStatus: jobMatrixStatus } = stored(jobMatrixMachine, JobStatus, {
  phase: "Waiting",
});
