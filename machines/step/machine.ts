import { emit, type SnapshotFrom, setup } from "xstate";
import { StepStatus } from "#api/kinds/workflow-run.ts";
import { withParent } from "../lib/flatten.ts";
import type { StoredTypes } from "../lib/meta.ts";
import { stored } from "../lib/persist.ts";
import { write } from "../lib/write.ts";
import { type AbsenceEvent, childGuards, followsChild } from "../work/child.ts";
import { failsToStart } from "../work/start.ts";
import { type StepCancelFacts, stepCancelGuards, stopsAtCleanupDeadline } from "./cancel.ts";
import { awaitsStart, finished, type RetryEvent, type StepStartEvent, stepStartGuards } from "./start.ts";
import * as updates from "./status.ts";

/**
 * The events of a step that has one child Run. The workflow-run controller sends every event.
 * `now` is milliseconds since the epoch.
 */
export type StepEvent =
  | StepStartEvent
  | RetryEvent
  /** The step is due. `runName` is the name of the Run to create. */
  | { type: "DUE"; runName: string; now: number }
  /** The step is due, but no Run can be built from it. */
  | { type: "CANNOT_START"; reason: updates.ScriptStartReason; message: string; continued?: boolean; now: number }
  /** The job, or the step that uses the Action, has ended. */
  | { type: "PARENT_ENDED"; reason: updates.SkipReason; message: string; now: number }
  /** The Run exists and has not ended. */
  | ({ type: "CHILD_SEEN" } & updates.ChildObservation)
  | ({ type: "CHILD_SUCCEEDED" } & updates.RunEnd)
  /** `continued` is true if `continue-on-error` prevents the failure from failing the job. */
  | ({ type: "CHILD_FAILED"; reason: updates.RunFailedReason; message: string; continued?: boolean } & updates.RunEnd)
  /** `byOthers` is true if a user or another program has requested the termination. */
  | ({ type: "CHILD_CANCELLED"; message: string; byOthers?: boolean } & updates.RunEnd)
  /** The Run succeeded, and reported that the step's condition was false. */
  | { type: "CHILD_SKIPPED"; message: string; delayMs?: number; now: number }
  | AbsenceEvent<{ runName: string }>
  /** The Run was never claimed, and its workspace was replaced. `runName` is the name of the replacement Run. */
  | { type: "EMPTY_WORKSPACE_LOST"; runName: string; message: string; now: number }
  /** The job's files were lost while the Run was waiting for its first or next attempt. */
  | { type: "WORKSPACE_LOST"; message: string; continued?: boolean; now: number }
  /** The Run has no `spec.termination`. */
  | { type: "TERMINATION_MISSING" }
  /** The step's parent asks it to stop, and nobody else has cancelled its Run. */
  | ({ type: "CANCEL" } & StepCancelFacts);

/** `step` is the name of the step. */
export type StepEffect =
  /** Create the child Run. An existing Run with that name and the right owner reference is reused. */
  | { type: "createRun"; step: string; runName: string }
  /** Ask the child Run to end (`spec.termination`). */
  | { type: "cancelRun"; step: string; runName: string }
  /** Delete the child Run, provided that no agent has claimed it (UID and resourceVersion are preconditions). */
  | { type: "deleteRun"; step: string; runName: string };

const child = followsChild({
  nameOf: ({ runName }) => `Run ${runName}`,
  create: "createRun",
  rename: updates.rename,
  succeed: updates.succeed,
  fail: updates.fail,
  failReasons: updates.runFailedReasons,
});

const skippedByRun = {
  target: "Skipped",
  actions: write(updates.skipLate),
  description: "The Run of a GitHub step evaluated the step's condition, and the condition was false.",
  meta: { writer: "controller", reason: "ConditionNotMet" },
} as const;

const cancelledByOthers = {
  target: "Failed",
  actions: write(updates.fail, { reason: "Cancelled" }),
  description: "A user or another program cancelled the step's Run.",
  meta: { writer: "controller", reason: "Cancelled" },
} as const;

/** The lifecycle of a step. It creates one child Run and follows it until it ends. */
export const stepMachine = setup({
  types: {} as StoredTypes<updates.StepFields, StepEvent, StepEffect>,
  actions: {
    createRun: emit(({ context }) => ({
      type: "createRun" as const,
      step: context.status.name,
      runName: context.status.runName ?? "",
    })),
    cancelRun: emit(({ context }) => ({
      type: "cancelRun" as const,
      step: context.status.name,
      runName: context.status.runName ?? "",
    })),
    deleteRun: emit(({ context }) => ({
      type: "deleteRun" as const,
      step: context.status.name,
      runName: context.status.runName ?? "",
    })),
  },
  guards: {
    ...childGuards,
    ...stepStartGuards,
    ...stepCancelGuards,
    /** The Run is not recorded as existing yet, has a new waiting reason, or is being retried. */
    childStatusChanged: ({ context }, event: updates.ChildObservation) =>
      updates.observationChanged(context.status, event),
    /** Someone else cancelled the Run before the controller's request arrived. */
    othersAskedFirst: (_, event: { readonly byOthers?: boolean }) => event.byOthers === true,
  },
}).createMachine({
  id: "step",
  description: "A step creates one child Run and tracks it until it finishes.",
  context: { status: { name: "" } },
  initial: "Waiting",
  states: {
    Waiting: {
      description: "The step is waiting for its job to start, or for earlier steps to finish.",
      on: {
        TURN_SEEN: awaitsStart,
        CANNOT_START: failsToStart(updates.fail, updates.scriptStartReasons),
        DUE: {
          target: "Running",
          actions: [write(updates.start), "createRun"],
          description: "The step starts. The controller records the name of the child Run and then creates it.",
          meta: { writer: "controller" },
        },
        PARENT_ENDED: {
          target: "Skipped",
          actions: write(updates.skip),
          description: "The job, or the step that uses the Action, ended before this step could start.",
          meta: { writer: "controller", reason: updates.skipReasons },
        },
      },
    },
    Running: {
      description: "The child Run has been requested. startTime is set once the controller observes it.",
      on: {
        CHILD_SUCCEEDED: child.CHILD_SUCCEEDED,
        CHILD_FAILED: child.CHILD_FAILED,
        CHILD_CANCELLED: cancelledByOthers,
        CHILD_SKIPPED: skippedByRun,
        NAME_TAKEN: child.NAME_TAKEN,
        CANCEL: [
          { ...stopsAtCleanupDeadline, actions: "cancelRun" },
          {
            guard: { type: "cannotRunAsCleanup", params: ({ event }) => event },
            target: "Stopping",
            actions: "cancelRun",
            description: "The workflow is stopping. The Run is asked to terminate.",
            meta: { writer: "controller" },
          },
        ],
        CHILD_REFUSED: child.CHILD_REFUSED,
        WORKSPACE_LOST: {
          target: "Failed",
          actions: write(updates.fail, { reason: "WorkspaceLost" }),
          description: "The job's files were lost before the Run's first or next attempt could start.",
          meta: { writer: "controller", reason: "WorkspaceLost" },
        },
        EMPTY_WORKSPACE_LOST: [
          {
            guard: "hasNamesLeft",
            actions: ["deleteRun", write(updates.rename), "createRun"],
            description:
              "The workspace was lost, or its Pod was not ready, before anything ran in it. The step gets a new Run in the new workspace.",
            meta: { writer: "controller" },
          },
          {
            target: "Failed",
            actions: write(updates.fail, { reason: "WorkspaceLost" }),
            description: "The workspace was lost repeatedly before anything could run in it.",
            meta: { writer: "controller", reason: "WorkspaceLost" },
          },
        ],
        CHILD_MISSING: child.CHILD_MISSING,
        CHILD_SEEN: {
          guard: { type: "childStatusChanged", params: ({ event }) => event },
          actions: write(updates.recordObservation),
          description: "The Run exists. If the Run is waiting, the step reports why.",
          meta: { writer: "controller" },
        },
      },
    },
    Stopping: {
      description: "The child Run has been asked to terminate and has not finished yet.",
      on: {
        CHILD_SUCCEEDED: {
          target: "Succeeded",
          actions: write(updates.succeed),
          description: "The Run succeeded before it could be terminated.",
          meta: { writer: "controller" },
        },
        CHILD_FAILED: {
          target: "Failed",
          actions: write(updates.fail),
          description: "The Run failed before it could be terminated.",
          meta: { writer: "controller", reason: updates.runFailedReasons },
        },
        CHILD_CANCELLED: [
          { ...cancelledByOthers, guard: { type: "othersAskedFirst", params: ({ event }) => event } },
          {
            target: "Cancelled",
            actions: write(updates.cancel),
            description: "The Run has terminated as requested.",
            meta: { writer: "controller", reason: "Cancelled" },
          },
        ],
        CHILD_SKIPPED: skippedByRun,
        CHILD_MISSING: {
          target: "Cancelled",
          actions: write(updates.cancelMissing),
          description: "There is no Run to terminate.",
          meta: { writer: "controller", reason: "Cancelled" },
        },
        TERMINATION_MISSING: {
          actions: "cancelRun",
          description:
            "The controller crashed before it asked the Run to terminate. The controller repeats the request.",
          meta: { writer: "controller" },
        },
      },
    },
    ...withParent("Finished", finished, {
      Succeeded: { tags: ["terminal"], description: "The step's Run succeeded." },
      Failed: { tags: ["terminal"], description: "The step's Run failed, was deleted, or could not be created." },
      Cancelled: {
        tags: ["terminal"],
        description: "The step's Run was cancelled because the workflow was stopping.",
      },
      Skipped: { tags: ["terminal"], description: "The step did not run." },
    }),
  },
});

export type StepSnapshot = SnapshotFrom<typeof stepMachine>;

/** A step that has not begun. */
export function newStep(name: string): StepStatus {
  return { name, phase: "Waiting" };
}

/** Converts between the statechart's state and the stored status. */
export const { restore: restoreStep, toStatus: stepStatus } = stored(stepMachine, StepStatus);
