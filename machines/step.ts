import { emit, type SnapshotFrom, setup } from "xstate";
import { StepStatus } from "#api/kinds/workflow-run.ts";
import type { TransitionMeta } from "./lib/meta.ts";
import { stored } from "./lib/persist.ts";
import { write } from "./lib/write.ts";
import * as moves from "./step-status.ts";
import { type AbsenceEvent, childGuards, followsChild } from "./work/child.ts";
import { neverBegins } from "./work/turn.ts";

/**
 * Events of a step that is one child Run. All but START, CANNOT_START, SKIP and CANCEL tell what was seen of that
 * Run; `now` is milliseconds since the epoch. The workflow-run controller fires every one.
 */
export type StepEvent =
  /** It is its turn; `runName` is the name of the Run to create. */
  | { type: "START"; runName: string; now: number }
  /** It is its turn, and no Run can be made of it. */
  | { type: "CANNOT_START"; reason: moves.CannotStartReason; message: string; continued?: boolean; now: number }
  /** It will never be its turn. */
  | { type: "SKIP"; reason: moves.SkipReason; message: string; now: number }
  /** The Run exists and has not ended. */
  | ({ type: "CHILD_SEEN" } & moves.Sight)
  | ({ type: "CHILD_SUCCEEDED" } & moves.RunEnd)
  /** `continued`: by its `continue-on-error` that is no failure of the job. */
  | ({ type: "CHILD_FAILED"; reason: moves.RunFailedReason; message: string; continued?: boolean } & moves.RunEnd)
  | ({ type: "CHILD_CANCELLED"; message: string } & moves.RunEnd)
  | AbsenceEvent<{ runName: string }>
  /** The Run was never claimed and its workspace was replaced; `runName` is the name of the Run that takes its place. */
  | { type: "REPLACE"; runName: string; message: string; now: number }
  /** It must end; fired again as long as the Run has not been asked to. */
  | { type: "CANCEL" };

/** `step` is the name of the step. */
export type StepEffect =
  /** Create the child Run of that name; an existing one with our owner reference is the same Run. */
  | { type: "createRun"; step: string; runName: string }
  /** Ask the child Run to end (`spec.termination`). */
  | { type: "cancelRun"; step: string; runName: string }
  /** Delete the child Run, as long as nobody has claimed it (UID and resourceVersion as preconditions). */
  | { type: "deleteRun"; step: string; runName: string };

export interface StepContext {
  /** Everything of the status but the phase, which is the state. */
  status: moves.StepFields;
}

/** The life of a step: one child Run, created once, followed to its end. */
export const stepMachine = setup({
  types: {
    context: {} as StepContext,
    events: {} as StepEvent,
    emitted: {} as StepEffect,
    tags: {} as "terminal",
    transitionMeta: {} as TransitionMeta,
  },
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
    /** The Run was not recorded as seen yet, waits for something else now, or is tried again. */
    tellsSomethingNew: ({ context }, seen: moves.Sight) => moves.isNews(context.status, seen),
  },
}).createMachine({
  id: "step",
  description: "A step of a job is one child Run: created once, followed to its end.",
  context: { status: { name: "" } },
  initial: "Waiting",
  states: {
    Waiting: {
      description: "The steps before it, or its job, are not that far.",
      on: {
        START: {
          target: "Running",
          actions: [write(moves.start), "createRun"],
          description: "Its turn: the name of the child Run is recorded, then the Run is created.",
          meta: { writer: "controller" },
        },
        ...neverBegins(moves),
      },
    },
    Running: {
      description: "Its child Run was ordered; startTime appears once the Run was seen to exist.",
      on: {
        CHILD_SEEN: {
          guard: { type: "tellsSomethingNew", params: ({ event }) => event },
          actions: write(moves.see),
          description: "The Run exists; what it waits for, if anything, is shown.",
          meta: { writer: "controller" },
        },
        ...followsChild({
          nameOf: ({ runName }) => `Run ${runName}`,
          create: "createRun",
          rename: moves.rename,
          succeed: moves.succeed,
          fail: moves.fail,
          failReasons: moves.runFailedReasons,
        }),
        CHILD_CANCELLED: {
          target: "Failed",
          actions: write(moves.fail, { reason: "Cancelled" }),
          description: "Somebody cancelled the Run itself; the workflow had not asked for that.",
          meta: { writer: "controller", reason: "Cancelled" },
        },
        REPLACE: [
          {
            guard: "hasNamesLeft",
            actions: ["deleteRun", write(moves.rename), "createRun"],
            description: "Its workspace was lost before anything had run in it: a new Run in the new workspace.",
            meta: { writer: "controller" },
          },
          {
            target: "Failed",
            actions: write(moves.fail, { reason: "WorkspaceLost" }),
            description: "Its workspace was lost again and again before anything could run in it.",
            meta: { writer: "controller", reason: "WorkspaceLost" },
          },
        ],
        CANCEL: {
          target: "Stopping",
          actions: "cancelRun",
          description: "The workflow must end: the Run is asked to.",
          meta: { writer: "controller" },
        },
      },
    },
    Stopping: {
      description: "Its child Run was asked to end and has not ended yet.",
      on: {
        CHILD_SUCCEEDED: {
          target: "Succeeded",
          actions: write(moves.succeed),
          description: "The Run succeeded before it could be ended.",
          meta: { writer: "controller" },
        },
        CHILD_FAILED: {
          target: "Failed",
          actions: write(moves.fail),
          description: "The Run failed before it could be ended.",
          meta: { writer: "controller", reason: moves.runFailedReasons },
        },
        CHILD_CANCELLED: {
          target: "Cancelled",
          actions: write(moves.cancel),
          description: "The Run has ended as asked.",
          meta: { writer: "controller", reason: "Cancelled" },
        },
        CHILD_MISSING: {
          target: "Cancelled",
          actions: write(moves.cancelMissing),
          description: "There is no Run to end.",
          meta: { writer: "controller", reason: "Cancelled" },
        },
        CANCEL: {
          actions: "cancelRun",
          description: "The Run has not been asked yet (a crash came between): asked again.",
          meta: { writer: "controller" },
        },
      },
    },
    Succeeded: { tags: ["terminal"], description: "Its Run succeeded." },
    Failed: { tags: ["terminal"], description: "Its Run failed, was deleted, or could not be created." },
    Cancelled: { tags: ["terminal"], description: "Its Run was ended because the workflow had to end." },
    Skipped: { tags: ["terminal"], description: "It never ran." },
  },
});

export type StepSnapshot = SnapshotFrom<typeof stepMachine>;

/** A step that has not begun. */
export function newStep(name: string): StepStatus {
  return { name, phase: "Waiting" };
}

/** How its state is stored. */
export const { restore: restoreStep, toStatus: stepStatus } = stored(stepMachine, StepStatus);
