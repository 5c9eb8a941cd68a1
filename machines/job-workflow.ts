import { emit, type SnapshotFrom, setup } from "xstate";
import { JobStatus } from "#api/kinds/workflow-run.ts";
import { type InstanceFailedReason, instanceFailedReasons } from "./job-matrix.ts";
import * as moves from "./job-status.ts";
import type { TransitionMeta } from "./lib/meta.ts";
import { stored } from "./lib/persist.ts";
import { write } from "./lib/write.ts";
import type { CannotStartReason } from "./step-status.ts";
import { type AbsenceEvent, childGuards, followsChild } from "./work/child.ts";
import { neverBegins } from "./work/turn.ts";

/**
 * All but READY, CANNOT_START, SKIP, START, RETRY and CANCEL tell what was seen of the child WorkflowRun; `now` is milliseconds since
 * the epoch everywhere. The workflow-run controller fires every event.
 */
export type JobWorkflowEvent =
  /** Every job that it needs ended, and its `if` holds. */
  | { type: "READY"; now: number }
  /** It is due, and a value that it hands over does not exist. */
  | { type: "CANNOT_START"; reason: CannotStartReason; message: string; continued?: boolean; now: number }
  /** It will never run. */
  | { type: "SKIP"; reason: moves.JobSkipReason; message: string; now: number }
  /** There is a place for it; `workflowRunName` is the name of the WorkflowRun to create. */
  | { type: "START"; workflowRunName: string; now: number }
  /** The child exists. */
  | { type: "CHILD_SEEN"; startTime: string }
  | { type: "CHILD_SUCCEEDED"; outputs?: Record<string, string>; now: number }
  /** `continued`: by its `continue-on-error` that is no failure of the run. */
  | {
      type: "CHILD_FAILED";
      reason: InstanceFailedReason;
      message: string;
      outputs?: Record<string, string>;
      continued?: boolean;
      now: number;
    }
  /** The child has ended after it was not needed any more. */
  | { type: "CHILD_ENDED"; outputs?: Record<string, string>; now: number }
  | AbsenceEvent<{ workflowRunName: string }>
  /** The attempt has failed, for that reason, and its `retry` allows another one. */
  | ({ type: "RETRY" } & moves.Repeat)
  /** It must end; the child sees that by itself. */
  | { type: "CANCEL"; reason: moves.JobCancelReason; message: string; now: number };

export type JobWorkflowEffect =
  /** Create the child WorkflowRun of that name; an existing one with our owner reference is the same one. */
  { type: "createWorkflowRun"; workflowRunName: string };

export interface JobWorkflowContext {
  /** Everything of the status but the phase, which is the state. */
  status: moves.JobFields;
}

/** Everything that it needs is there. */
function queue(fields: moves.JobFields): moves.JobFields {
  return { ...fields, attempt: fields.attempt ?? 1 };
}

/** Records which child is to be created. */
function order(fields: moves.JobFields, { workflowRunName }: { workflowRunName: string }): moves.JobFields {
  const { reason: _reason, message: _message, nextAttemptTime: _time, ...rest } = fields;
  return { ...rest, workflowRunName };
}

/** Records another name for the child; the one before was not ours. */
function rename(fields: moves.JobFields, { workflowRunName }: { workflowRunName: string }): moves.JobFields {
  return { ...moves.renameWorkspace(fields), workflowRunName };
}

/** Records that the child exists. */
function see(fields: moves.JobFields, { startTime }: { startTime: string }): moves.JobFields {
  return { ...fields, startTime };
}

/** The life of a job that is a reusable Workflow: one child WorkflowRun, created once, followed to its end. */
export const jobWorkflowMachine = setup({
  types: {
    context: {} as JobWorkflowContext,
    events: {} as JobWorkflowEvent,
    emitted: {} as JobWorkflowEffect,
    tags: {} as "terminal",
    transitionMeta: {} as TransitionMeta,
  },
  actions: {
    createWorkflowRun: emit(({ context }) => ({
      type: "createWorkflowRun" as const,
      workflowRunName: context.status.workflowRunName ?? "",
    })),
  },
  guards: {
    ...childGuards,
    notSeen: ({ context }) => context.status.startTime === undefined,
  },
}).createMachine({
  id: "job-workflow",
  description: "A job that uses a Workflow is one child WorkflowRun: created once, followed to its end.",
  context: { status: {} },
  initial: "Waiting",
  states: {
    Waiting: {
      description: "Jobs that it needs have not ended yet.",
      on: {
        READY: {
          target: "Queued",
          actions: write(queue),
          description: "Everything that it needs is there.",
          meta: { writer: "controller" },
        },
        ...neverBegins({ fail: moves.close, skip: moves.close, skipReasons: moves.jobSkipReasons }),
      },
    },
    Queued: {
      description: "Ready; waits for a place under spec.parallelism, or for the time of its next attempt.",
      on: {
        START: {
          target: "Running",
          actions: [write(order), "createWorkflowRun"],
          description: "There is a place for it: the name of the child is recorded, then the child is created.",
          meta: { writer: "controller" },
        },
        SKIP: {
          target: "Skipped",
          actions: write(moves.close),
          description: "The workflow ends before there was a place for it.",
          meta: { writer: "controller", reason: moves.jobSkipReasons },
        },
      },
    },
    Running: {
      description: "Its child was ordered; startTime appears once it was seen to exist.",
      on: {
        CHILD_SEEN: {
          guard: "notSeen",
          actions: write(see),
          description: "The child exists.",
          meta: { writer: "controller" },
        },
        ...followsChild({
          nameOf: ({ workflowRunName }) => `WorkflowRun ${workflowRunName}`,
          create: "createWorkflowRun",
          rename,
          succeed: moves.succeed,
          fail: moves.close,
          failReasons: instanceFailedReasons,
        }),
        RETRY: {
          target: "Queued",
          actions: write(moves.repeat),
          description: "The child failed: another attempt, with another child.",
          meta: { writer: "controller", reason: "BackingOff" },
        },
        CANCEL: {
          target: "Stopping",
          actions: write(moves.stop),
          description: "The workflow must end, and its child sees that.",
          meta: { writer: "controller", reason: moves.jobCancelReasons },
        },
      },
    },
    Stopping: {
      description: "The workflow must end, and its child has not ended yet.",
      on: {
        CHILD_ENDED: {
          target: "Cancelled",
          actions: write(moves.stopped),
          description: "The child has ended, however it did.",
          meta: { writer: "controller", reason: moves.jobCancelReasons },
        },
        CHILD_MISSING: {
          target: "Cancelled",
          actions: write(moves.stopped),
          description: "There is no child to end.",
          meta: { writer: "controller", reason: moves.jobCancelReasons },
        },
      },
    },
    Succeeded: { tags: ["terminal"], description: "Its child succeeded." },
    Failed: { tags: ["terminal"], description: "Its child failed, was deleted, or could not be created." },
    Cancelled: { tags: ["terminal"], description: "Its child was ended because the workflow had to end." },
    Skipped: { tags: ["terminal"], description: "It never ran." },
  },
});

export type JobWorkflowSnapshot = SnapshotFrom<typeof jobWorkflowMachine>;

/** How its state is stored; without a status the job has not begun. */
export const { restore: restoreJobWorkflow, toStatus: jobWorkflowStatus } = stored(jobWorkflowMachine, JobStatus, {
  phase: "Waiting",
});
