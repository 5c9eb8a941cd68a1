import { emit, setup } from "xstate";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { StepStatus } from "#api/kinds/workflow-run.ts";
import type { StoredTypes } from "../lib/meta.ts";
import { hasNamesLeft, type JobStartReason } from "../step/status.ts";
import {
  type ChainEvent,
  chainGuards,
  type FilesLost,
  hasFailed,
  hasStopped,
  needsFiles,
  type StepsFinished,
} from "../work/chain.ts";
import { type CleanupFacts, cleanupGuards, type SuspensionEvent } from "../work/cleanup.ts";
import { isActive, noStepEnded } from "../work/derive.ts";
import { type MoveEvent, moveGuards } from "./move.ts";
import { type QueueFacts, queueTimeGuards } from "./queue.ts";
import {
  type CommonJobEvent,
  hasAttemptsLeft,
  implicitJobGuards,
  type JobIf,
  type JoinGroup,
  needsGuards,
  type QueueEvent,
  queueGuards,
} from "./start.ts";
import * as updates from "./status.ts";

/**
 * The workflow-run controller sends every event. `now` is milliseconds since the epoch. `continued` is true if
 * `continue-on-error` would prevent a failure of the job from failing the run. For an unsuccessful job, `outputs`
 * contains the outputs that have a value.
 */
export type JobEvent =
  | CommonJobEvent<JobStartReason>
  | QueueEvent
  /**
   * Started jobs are waiting for the API server, or for a slot in this job's full Runtime. `backlog` is their number.
   */
  | { type: "BACKLOG_SEEN"; backlog: number; inGroup: boolean }
  /** The job's Runtime name and artifacts are known. `steps` lists the step names in order. */
  | { type: "INPUTS_RESOLVED"; steps: readonly string[]; now: number }
  /** Nothing holds the queued job back. */
  | { type: "DUE"; now: number }
  /**
   * The steps as their statecharts left them, and the artifacts of the child Runs that succeeded since the last event.
   */
  | { type: "STEPS"; steps: StepStatus[]; artifacts?: readonly ArtifactRef[] }
  /** What the job is waiting for, if it has no capacity on a Pod. */
  | ({ type: "QUEUE_SEEN" } & QueueFacts)
  | ChainEvent
  | MoveEvent
  | SuspensionEvent
  /** Its workspace was lost before any step was claimed. */
  | { type: "EMPTY_WORKSPACE_LOST"; message: string; now: number }
  /** A live read confirmed that the requested workspace does not exist. No step was claimed. */
  | { type: "WORKSPACE_MISSING" }
  /**
   * An object with another owner has the workspace's name. No step was claimed (otherwise the event is WORKSPACE_LOST).
   */
  | { type: "NAME_TAKEN"; message: string; now: number }
  /** The API server rejected the workspace, or the workspace's isolated Pod cannot start. */
  | {
      type: "WORKSPACE_REFUSED";
      reason: "ChildRefused" | "PodStartFailed";
      /** Set if a service has crashed after a step other than the setup of the services began. */
      duringOwnSteps?: boolean;
      message: string;
      continued?: boolean;
      now: number;
    }
  /** The job exceeded its timeout, without the time for which outages have delayed its steps' results. */
  | { type: "TIME_OUT"; message: string; now: number };

/** The workspace name is derived from the WorkflowRun UID, job, attempt and collision (`jobWorkspaceName`). */
export type JobEffect =
  /** Create the workspace for this attempt. An existing workspace with the right owner reference is reused. */
  | { type: "createWorkspace"; attempt: number; collision: number }
  /** Set `spec.save` in the job's workspace. */
  | { type: "saveWorkspace" };

/** The events, effects and guards of the job statechart. */
export const jobSetup = setup({
  types: {} as StoredTypes<updates.JobFields, JobEvent, JobEffect | JoinGroup>,
  actions: {
    joinGroup: emit({ type: "joinGroup" }),
    saveWorkspace: emit({ type: "saveWorkspace" }),
    createWorkspace: emit(({ context }) => ({
      type: "createWorkspace" as const,
      attempt: context.status.attempt ?? 1,
      collision: context.status.collision ?? 0,
    })),
  },
  guards: {
    ...chainGuards,
    ...cleanupGuards,
    ...moveGuards,
    ...needsGuards,
    ...implicitJobGuards,
    ...queueGuards,
    ...queueTimeGuards,
    /**
     * At least 56 started jobs are waiting instead of executing, and the job has no concurrency group that it would
     * block.
     */
    backlogIsFull: (_, { backlog, inGroup }: { backlog: number; inGroup: boolean }) =>
      backlog >= maxBacklog && !inGroup,
    /** A step or an artifact differs from the stored status. */
    stepsChanged: ({ context }, event: { steps: StepStatus[]; artifacts?: readonly ArtifactRef[] }) =>
      updates.stepsChanged(context.status, event),
    /** The steps differ from the stored status, and one of them is a waiting gate. */
    aGateIsWaiting: ({ context }, event: { steps: StepStatus[]; artifacts?: readonly ArtifactRef[] }) =>
      updates.stepsChanged(context.status, event) && event.steps.some(({ phase }) => phase === "Suspended"),
    /** No step is active or may still clean up, and the workflow asked the job to stop. */
    stoppedOnRequest: ({ context }, end: CleanupFacts) =>
      hasStopped(context.status, end) && updates.isCancelReason(context.status.reason),
    /** The run, or a run that called it, is suspended. A replaced job does not wait, because it must release its group. */
    runIsSuspended: (_, { isSuspended, isRejectedByGroup }: JobIf) => isSuspended && !isRejectedByGroup,
    /**
     * A step or an output has failed, `retry` allows another attempt for this cause, and nobody rejected or stopped the
     * work.
     */
    failedWithAttemptsLeft: ({ context }, end: StepsFinished) =>
      hasFailed(context.status, end) && hasAttemptsLeft(context.status, end),
    /**
     * The next step needs the lost files, `retry` allows another attempt for this cause, and nobody rejected or stopped
     * the work.
     */
    blockedWithAttemptsLeft: ({ context }, end: FilesLost & updates.RetryFacts) =>
      needsFiles(context.status, end) && hasAttemptsLeft({ ...context.status, reason: "WorkspaceLost" }, end),
    /**
     * No step is active or may still clean up, `retry` allows another attempt for this cause, and nobody rejected or
     * stopped the work.
     */
    stoppedWithAttemptsLeft: ({ context }, end: CleanupFacts & updates.RetryFacts) =>
      hasStopped(context.status, end) && hasAttemptsLeft(context.status, end),
    /** The job's own steps have not begun. A service that crashes later has time to recover. */
    failedAtStart: (_, { duringOwnSteps }: { duringOwnSteps?: boolean }) => !duringOwnSteps,
    /** The job's own steps have not begun, but a step is waiting for the Pod or is setting up the services. */
    failedAtStartOfStep: ({ context }, { duringOwnSteps }: { duringOwnSteps?: boolean }) =>
      !duringOwnSteps && (context.status.steps ?? []).some(isActive),
    /**
     * A Retry from the failed step has kept steps whose files are in the existing workspace or in the artifact store.
     */
    keptStepsLeftFiles: ({ context }) => !noStepEnded(context.status.steps ?? []),
    /** A step has yet to start that does more than save a cache. */
    laterStepNeedsFiles: ({ context }, { onlySavesRemain }: FilesLost) =>
      (context.status.steps ?? []).some(({ phase }) => phase === "Waiting") && !onlySavesRemain,
    /** Only skipped steps have ended, so no files can be lost. */
    noStepEnded: ({ context }) => noStepEnded(context.status.steps ?? []),
    /** The first step is active, so there are no files to lose yet. */
    onlyFirstStepIsActive: ({ context }) =>
      noStepEnded(context.status.steps ?? []) && (context.status.steps ?? []).some(isActive),
    /** No step has ended, and not every name has been tried. */
    canReplaceWorkspace: ({ context }) => noStepEnded(context.status.steps ?? []) && hasNamesLeft(context.status),
  },
});

/** With a smaller backlog, too few steps share a status write. With a larger one, the first jobs finish later. */
export const maxBacklog = 56;
