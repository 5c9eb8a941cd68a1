import { emit, type SnapshotFrom, setup } from "xstate";
import { JobStatus } from "#api/kinds/workflow-run.ts";
import { clip } from "#util/text.ts";
import { endsQueued, recordsReplacement, unlessCleanupJob } from "../job/cancel.ts";
import { newJob } from "../job/machine.ts";
import { repeat } from "../job/retry.ts";
import {
  awaitsGroup,
  awaitsNeeds,
  awaitsSlot,
  type CommonJobEvent,
  endsInGroup,
  failsByIf,
  failsWithoutSource,
  finished,
  hasAttemptsLeft,
  type JoinGroup,
  needsGuards,
  type QueueEvent,
  queueGuards,
  skipsByIf,
} from "../job/start.ts";
import * as updates from "../job/status.ts";
import { type InstanceFailedReason, instanceFailedReasons } from "../job-matrix/machine.ts";
import { withParent } from "../lib/flatten.ts";
import type { StoredTypes } from "../lib/meta.ts";
import { stay } from "../lib/observe.ts";
import { stored } from "../lib/persist.ts";
import { write } from "../lib/write.ts";
import { type AbsenceEvent, childGuards, followsChild } from "../work/child.ts";
import { failsToStart } from "../work/start.ts";

const childStartReasons = [
  "ExpressionFailed",
  "ArtifactMissing",
  "ArtifactAmbiguous",
  "ArtifactStoreMismatch",
] as const;
export type ChildStartReason = (typeof childStartReasons)[number];

/** Names the child of a job, which is a WorkflowRun or a Batch. */
export type ChildName = { workflowRunName: string } | { batchName: string };

export interface ChildProgress {
  readonly startTime: string;
  /** Set while a Batch cannot start any of its items, or a job of a called Workflow cannot start. */
  readonly wait?: { readonly reason: string; readonly message: string };
}

interface ChildFailure extends updates.End, updates.RetryFacts {
  readonly message: string;
  /** A concurrency group replaced the called run or one of its jobs, and none of its jobs failed. */
  readonly wasReplaced?: boolean;
}

/** The workflow-run controller sends every event. `now` is milliseconds since the epoch. */
export type JobWorkflowEvent =
  | CommonJobEvent<ChildStartReason>
  | QueueEvent
  /** The values that the job passes to its child are known. */
  | { type: "INPUTS_RESOLVED"; now: number }
  /** The Runtime of a job with `batch` does not exist. */
  | { type: "RUNTIME_MISSING"; message: string }
  /** A slot is free. The event names the child. `startTime` is set if the job continues an existing WorkflowRun. */
  | ({ type: "DUE"; startTime?: string; now: number } & ChildName)
  /** The child exists. */
  | ({ type: "CHILD_SEEN" } & ChildProgress)
  | ({ type: "CHILD_SUCCEEDED" } & updates.End)
  /** `continued` is true if `continue-on-error` prevents the failure from failing the run. */
  | ({
      type: "CHILD_FAILED";
      reason: InstanceFailedReason;
    } & ChildFailure)
  /** The child finished after it was no longer needed. */
  | ({ type: "CHILD_ENDED" } & updates.End)
  | AbsenceEvent<ChildName>;

export type JobWorkflowEffect =
  /** Create the child. An existing object with that name and the right owner reference is reused. */
  { type: "createChild"; name: string };

/** Queues the job once everything that it needs is available. */
function queue(fields: updates.JobFields): updates.JobFields {
  return { ...fields, attempt: fields.attempt ?? 1 };
}

/** Reports that the job is waiting for its Runtime. */
function awaitRuntime(fields: updates.JobFields, { message }: { message: string }): updates.JobFields {
  return { ...fields, reason: "RuntimeNotFound", message: clip(message) };
}

const nameIn = (child: ChildName): ChildName =>
  "batchName" in child ? { batchName: child.batchName } : { workflowRunName: child.workflowRunName };

/** Records which child is to be created. */
function requestChild(fields: updates.JobFields, child: ChildName & { startTime?: string }): updates.JobFields {
  const { reason: _reason, message: _message, nextAttemptTime: _time, ...rest } = fields;
  return { ...updates.withStart(rest, child), ...nameIn(child) };
}

/** Records a new name for the child, because the previous name was taken. */
function rename(fields: updates.JobFields, child: ChildName): updates.JobFields {
  return { ...updates.renameWorkspace(fields), ...nameIn(child) };
}

/** Records that the child exists, and what it is waiting for. */
function recordProgress(fields: updates.JobFields, { startTime, wait }: ChildProgress): updates.JobFields {
  const { reason: _reason, message: _message, ...rest } = fields;
  return { startTime, ...rest, ...wait };
}

/** `continue-on-error` applies only to a failure. */
function cancelAsReplaced(fields: updates.JobFields, { continued: _, ...end }: ChildFailure): updates.JobFields {
  return updates.close(fields, { ...end, reason: "Superseded" });
}

const child = followsChild({
  nameOf: ({ workflowRunName, batchName }) => (batchName ? `Batch ${batchName}` : `WorkflowRun ${workflowRunName}`),
  create: "createChild",
  rename,
  succeed: updates.succeed,
  fail: updates.close,
  failReasons: instanceFailedReasons,
});

/**
 * The lifecycle of a job that calls a reusable Workflow or runs a Batch. It creates one child and follows it until it
 * ends.
 */
export const jobWorkflowMachine = setup({
  types: {} as StoredTypes<updates.JobFields, JobWorkflowEvent, JobWorkflowEffect | JoinGroup>,
  actions: {
    joinGroup: emit({ type: "joinGroup" }),
    createChild: emit(({ context }) => ({
      type: "createChild" as const,
      name: context.status.workflowRunName ?? context.status.batchName ?? "",
    })),
  },
  guards: {
    ...childGuards,
    ...needsGuards,
    ...queueGuards,
    /**
     * `retry` allows another attempt for every failure in the child, and the work was not rejected, stopped or
     * replaced.
     */
    hasAttemptsLeft: ({ context }, end: updates.RetryFacts) => hasAttemptsLeft(context.status, end),
    /** A concurrency group replaced the called run or one of its jobs, and none of its jobs failed. */
    childWasReplaced: (_, { wasReplaced = false }: ChildFailure) => wasReplaced,
    /** A Retry has kept the job's WorkflowRun, which still exists and has the inputs that the job would pass now. */
    continuesCall: (_, { startTime }: { startTime?: string; now: number }) => startTime !== undefined,
    /** The status already reports the missing Runtime. */
    isAlreadyReported: ({ context }) => context.status.reason === "RuntimeNotFound",
    /** The child is not recorded as existing yet, or its reason for waiting has changed. */
    childStatusChanged: ({ context: { status } }, { wait }: ChildProgress) =>
      status.startTime === undefined || status.reason !== wait?.reason || status.message !== wait?.message,
  },
}).createMachine({
  id: "job-workflow",
  description:
    "A job with `uses` creates one child WorkflowRun, and a job with `batch` creates one child Batch. The job tracks the child until it finishes.",
  context: { status: {} },
  initial: "Waiting",
  states: {
    Waiting: {
      description:
        "The job is not ready to run. It is waiting for the jobs in `needs`, for the Git source, or for its turn in a concurrency group.",
      on: {
        ...awaitsNeeds,
        IF_EVALUATED: [...skipsByIf, failsByIf],
        GROUP_NOT_HELD: awaitsGroup,
        GROUP_REJECTED: endsInGroup(updates.close),
        SOURCE_FAILED: failsWithoutSource(updates.close),
        CANNOT_START: failsToStart(updates.close, childStartReasons),
        INPUTS_RESOLVED: {
          target: "Queued",
          actions: write(queue),
          description: "The job's dependencies are satisfied.",
          meta: { writer: "controller" },
        },
      },
    },
    Queued: {
      description:
        "The job is ready. It is waiting for a free slot under spec.parallelism, for the Runtime of its Batch, or for the start time of its next attempt.",
      on: {
        CANCEL: endsQueued,
        SLOTS_SEEN: awaitsSlot,
        RUNTIME_MISSING: [
          {
            guard: "isAlreadyReported",
            actions: stay,
            description: "The job keeps waiting for the Runtime.",
            meta: { writer: "controller" },
          },
          {
            actions: write(awaitRuntime),
            description: "The Runtime, which determines the language of the Batch's script, does not exist yet.",
            meta: { writer: "controller", reason: "RuntimeNotFound" },
          },
        ],
        DUE: [
          {
            guard: { type: "continuesCall", params: ({ event }) => event },
            target: "Running",
            actions: write(requestChild),
            description:
              "The job has a free slot, and names its previous WorkflowRun. That run begins another attempt, and keeps its successful jobs.",
            meta: { writer: "controller" },
          },
          {
            target: "Running",
            actions: [write(requestChild), "createChild"],
            description:
              "The job has a free slot under spec.parallelism. The controller records the name of the child and then creates it. After a Retry of its failed items, the job names its previous Batch, which begins another attempt.",
            meta: { writer: "controller" },
          },
        ],
      },
    },
    Running: {
      description: "The child has been requested. startTime is set once the controller observes it.",
      on: {
        CHILD_SUCCEEDED: child.CHILD_SUCCEEDED,
        CHILD_FAILED: [
          {
            guard: { type: "childWasReplaced", params: ({ event }) => event },
            target: "Cancelled",
            actions: write(cancelAsReplaced),
            description: "A newer member of a concurrency group does the work of the called Workflow.",
            meta: { writer: "controller", reason: "Superseded" },
          },
          {
            guard: { type: "hasAttemptsLeft", params: ({ event }) => event },
            target: "Queued",
            actions: write(repeat),
            description: "The child failed. The job is retried with a new child.",
            meta: { writer: "controller", reason: "BackingOff" },
          },
          child.CHILD_FAILED,
        ],
        NAME_TAKEN: child.NAME_TAKEN,
        CANCEL: {
          target: "Stopping",
          ...unlessCleanupJob(updates.stop),
          description: "The workflow is stopping, and the child stops with it.",
          meta: { writer: "controller", reason: updates.jobCancelReasons },
        },
        CHILD_REFUSED: child.CHILD_REFUSED,
        CHILD_MISSING: child.CHILD_MISSING,
        CHILD_SEEN: {
          guard: { type: "childStatusChanged", params: ({ event }) => event },
          actions: write(recordProgress),
          description: "The child exists. If its work cannot start, the job reports why.",
          meta: { writer: "controller" },
        },
      },
    },
    Stopping: {
      description: "The workflow is stopping, and the child has not finished yet.",
      on: {
        SUPERSEDED: recordsReplacement,
        CHILD_ENDED: {
          target: "Cancelled",
          actions: write(updates.stopped),
          description: "The child has finished, with any outcome.",
          meta: { writer: "controller", reason: updates.jobCancelReasons },
        },
        CHILD_MISSING: [
          {
            guard: "childWasObserved",
            target: "Cancelled",
            actions: write(updates.stopped, { noRetry: true }),
            description: "Someone deleted the child before it finished, so no caller retries the job.",
            meta: { writer: "controller", reason: updates.jobCancelReasons },
          },
          {
            target: "Cancelled",
            actions: write(updates.stopped),
            description: "There is no child to stop.",
            meta: { writer: "controller", reason: updates.jobCancelReasons },
          },
        ],
      },
    },
    ...withParent("Finished", finished, {
      Succeeded: { tags: ["terminal"], description: "The child succeeded." },
      Failed: { tags: ["terminal"], description: "The child failed, was deleted, or could not be created." },
      Cancelled: {
        tags: ["terminal"],
        description: "The workflow was stopping, or the job or its work was replaced.",
      },
      Skipped: { tags: ["terminal"], description: "The job did not run." },
    }),
  },
});

export type JobWorkflowSnapshot = SnapshotFrom<typeof jobWorkflowMachine>;

/** Converts between the statechart's state and the stored status. A job without a status has not started. */
export const { restore: restoreJobWorkflow, toStatus: jobWorkflowStatus } = stored(
  jobWorkflowMachine,
  JobStatus,
  newJob(),
);
