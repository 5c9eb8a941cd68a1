import { emit, type SnapshotFrom, setup } from "xstate";
import { FunctionStatus } from "#api/kinds/function.ts";
import * as moves from "./function-status.ts";
import type { TransitionMeta } from "./lib/meta.ts";
import { stored } from "./lib/persist.ts";
import { write } from "./lib/write.ts";

/** The controller sends every event. `now` is milliseconds since the epoch. */
export type FunctionEvent =
  /** The template differs from the latest revision. `name` is the name of its ControllerRevision. */
  | { type: "REVISE"; hash: string; name: string; upload?: string; now: number }
  /** The latest revision has all its replicas, and no older replica accepts calls. */
  | { type: "COMPLETE" }
  /** A replica of the latest revision failed, and no later replica has loaded. */
  | { type: "FAIL" }
  /** A replica of the latest revision has loaded after the failure. */
  | { type: "RECOVER" }
  | { type: "DELETE" }
  /** The last replica has finished its calls, but the finalizer remains. */
  | { type: "DRAINED" };

export type FunctionEffect = { type: "removeFinalizer" };

export interface FunctionContext {
  /** The status without the phase, which is the state. */
  status: moves.FunctionFields;
}

const base = setup({
  types: {
    context: {} as FunctionContext,
    events: {} as FunctionEvent,
    emitted: {} as FunctionEffect,
    tags: {} as "terminal",
    transitionMeta: {} as TransitionMeta,
  },
  actions: { removeFinalizer: emit({ type: "removeFinalizer" }) },
});

const terminate = {
  target: "Terminating",
  description: "The Function was deleted.",
  meta: { writer: "controller", reason: "DrainingReplicas" },
} as const;

/**
 * The rollout of a Function's latest revision. In each state, a planner decides which replicas to start and retire
 * (`controllers/function/plan.ts`).
 */
export const functionMachine = base.createMachine({
  id: "function",
  description:
    "The rollout of a Function's latest revision. Older replicas keep serving until replicas of the latest revision have loaded.",
  context: { status: {} },
  initial: "Pending",
  states: {
    Pending: {
      description: "The controller has not processed the Function yet.",
      on: {
        REVISE: {
          target: "Progressing",
          actions: write(moves.revise),
          description: "The template is stored as the first revision.",
          meta: { writer: "controller", reason: "RollingOut" },
        },
        DELETE: terminate,
      },
    },
    Progressing: {
      description: "Replicas of the latest revision are starting. Each replica that loads replaces an older replica.",
      on: {
        REVISE: {
          actions: write(moves.revise),
          description: "The template changed again. The new revision replaces the unfinished one.",
          meta: { writer: "controller", reason: "RollingOut" },
        },
        COMPLETE: {
          target: "Deployed",
          actions: write(moves.complete),
          description: "All replicas of the latest revision have loaded, and no older replica accepts calls.",
          meta: { writer: "controller", reason: "Deployed" },
        },
        FAIL: {
          target: "Failed",
          description: "A replica of the latest revision failed, or could not be created.",
          meta: { writer: "controller", reason: "RevisionFailed" },
        },
        DELETE: terminate,
      },
    },
    Deployed: {
      description:
        "Only the latest revision serves calls. The controller scales it, and replaces replicas that fail or whose Pods are draining.",
      on: {
        REVISE: {
          target: "Progressing",
          actions: write(moves.revise),
          description: "The template changed, or was rolled back.",
          meta: { writer: "controller", reason: "RollingOut" },
        },
        DELETE: terminate,
      },
    },
    Failed: {
      description:
        "The latest revision did not load. The last deployed revision keeps serving, and the controller retries with an increasing delay.",
      on: {
        REVISE: {
          target: "Progressing",
          actions: write(moves.revise),
          description: "The template was corrected, or was rolled back.",
          meta: { writer: "controller", reason: "RollingOut" },
        },
        RECOVER: {
          target: "Progressing",
          description: "A retry has loaded, so the rollout resumes.",
          meta: { writer: "controller", reason: "RollingOut" },
        },
        DELETE: terminate,
      },
    },
    Terminating: {
      tags: ["terminal"],
      description: "The Function is being deleted. Its replicas finish their calls first.",
      on: {
        DRAINED: {
          actions: "removeFinalizer",
          description: "All replicas have finished, so the finalizer is removed.",
          meta: { writer: "controller" },
        },
      },
    },
  },
});

export type FunctionSnapshot = SnapshotFrom<typeof functionMachine>;

/** Converts between the statechart's state and the stored status. A Function without a status is new. */
export const { restore: restoreFunction, toStatus: functionStatus } = stored(functionMachine, FunctionStatus, {
  phase: "Pending",
});
