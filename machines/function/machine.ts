import { emit, type SnapshotFrom, setup } from "xstate";
import { FunctionStatus } from "#api/kinds/function.ts";
import type { StoredTypes } from "../lib/meta.ts";
import { stored } from "../lib/persist.ts";
import { write } from "../lib/write.ts";
import * as updates from "./status.ts";

/** The controller sends every event. `now` is milliseconds since the epoch. */
export type FunctionEvent =
  | { type: "DELETED" }
  /** The template in the spec. `name` is the name of its ControllerRevision. */
  | { type: "TEMPLATE_SEEN"; hash: string; name: string; upload?: string; now: number }
  | ({ type: "REPLICAS_SEEN" } & Rollout)
  /** The Function has its finalizer, and this number of replicas that have not finished. */
  | { type: "FINALIZER_LEFT"; unfinished: number };

/** The replicas of the latest revision, and the number of older replicas that accept calls. */
interface Rollout extends updates.Replicas {
  readonly oldServing: number;
}

export type FunctionEffect = { type: "removeFinalizer" };

const base = setup({
  types: {} as StoredTypes<updates.FunctionFields, FunctionEvent, FunctionEffect>,
  actions: { removeFinalizer: emit({ type: "removeFinalizer" }) },
  guards: {
    /** The template differs from the latest revision. */
    isNew: ({ context }, { hash }: { hash: string }) => context.status.revisions?.at(-1)?.hash !== hash,
    /** A replica of the latest revision failed, too few are ready, and no later replica has loaded. */
    newReplicaFailed: ({ context }, replicas: Rollout) => updates.isFailing(context.status.revisions?.at(-1), replicas),
    /** A replica of the latest revision has loaded since the failure, or all desired replicas are ready. */
    newReplicaLoaded: ({ context }, replicas: Rollout) =>
      !updates.isFailing(context.status.revisions?.at(-1), replicas),
    /** All desired replicas of the latest revision are ready (at least one), and no older replica accepts calls. */
    allNewReadyAndNoOldServing: (_, replicas: Rollout) => updates.areAllReady(replicas) && replicas.oldServing === 0,
    /** Every replica has finished its calls. */
    allReplicasFinished: (_, { unfinished }: { unfinished: number }) => unfinished === 0,
  },
});

const terminate = {
  target: "Terminating",
  description: "The Function was deleted.",
  meta: { writer: "controller", reason: "DrainingReplicas" },
} as const;

/**
 * The rollout of a Function's latest revision. In each state, a planner decides which replicas to start and retire
 * (`add-ons/functions/controller/plan.ts`).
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
        DELETED: terminate,
        TEMPLATE_SEEN: {
          target: "Progressing",
          actions: write(updates.revise),
          description: "The template is stored as the first revision.",
          meta: { writer: "controller", reason: "RollingOut" },
        },
      },
    },
    Progressing: {
      description: "Replicas of the latest revision are starting. Each replica that loads replaces an older replica.",
      on: {
        DELETED: terminate,
        TEMPLATE_SEEN: {
          guard: { type: "isNew", params: ({ event }) => event },
          actions: write(updates.revise),
          description: "The template changed again. The new revision replaces the unfinished one.",
          meta: { writer: "controller", reason: "RollingOut" },
        },
        REPLICAS_SEEN: [
          {
            guard: { type: "newReplicaFailed", params: ({ event }) => event },
            target: "Failed",
            description: "A replica of the latest revision failed, or could not be created.",
            meta: { writer: "controller", reason: "RevisionFailed" },
          },
          {
            guard: { type: "allNewReadyAndNoOldServing", params: ({ event }) => event },
            target: "Deployed",
            actions: write(updates.complete),
            description: "All replicas of the latest revision have loaded, and no older replica accepts calls.",
            meta: { writer: "controller", reason: "Deployed" },
          },
        ],
      },
    },
    Deployed: {
      description:
        "Only the latest revision serves calls. The controller scales it, and replaces replicas that fail or whose Pods are draining.",
      on: {
        DELETED: terminate,
        TEMPLATE_SEEN: {
          guard: { type: "isNew", params: ({ event }) => event },
          target: "Progressing",
          actions: write(updates.revise),
          description: "The template changed, or was rolled back. An earlier template keeps its Git commit.",
          meta: { writer: "controller", reason: "RollingOut" },
        },
      },
    },
    Failed: {
      description:
        "The latest revision did not load. The last deployed revision keeps serving, and the controller retries with an increasing delay.",
      on: {
        DELETED: terminate,
        TEMPLATE_SEEN: {
          guard: { type: "isNew", params: ({ event }) => event },
          target: "Progressing",
          actions: write(updates.revise),
          description: "The template was corrected, or was rolled back.",
          meta: { writer: "controller", reason: "RollingOut" },
        },
        REPLICAS_SEEN: {
          guard: { type: "newReplicaLoaded", params: ({ event }) => event },
          target: "Progressing",
          description: "A retry has loaded, so the rollout resumes.",
          meta: { writer: "controller", reason: "RollingOut" },
        },
      },
    },
    Terminating: {
      tags: ["terminal"],
      description: "The Function is being deleted. Its replicas finish their calls first.",
      on: {
        FINALIZER_LEFT: {
          guard: { type: "allReplicasFinished", params: ({ event }) => event },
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
