import { type SnapshotFrom, setup } from "xstate";
import { BatchStatus } from "#api/kinds/batch.ts";
import * as moves from "./batch-status.ts";
import type { TransitionMeta } from "./lib/meta.ts";
import { stored } from "./lib/persist.ts";
import { write } from "./lib/write.ts";

/** The controller sends every event. `now` is milliseconds since the epoch. */
export type BatchEvent =
  | { type: "START"; now: number }
  | { type: "SUSPEND" }
  | { type: "RESUME" }
  /** The Batch must end before all its items have run. */
  | { type: "STOP"; reason: moves.StopReason; message: string }
  /** No chunk is active, and none will be created. `failed` is the number of failed items. */
  | { type: "FINISH"; failed: number; now: number }
  /** `spec.attempts` allows another attempt. */
  | { type: "RETRY"; now: number };

export interface BatchContext {
  /** The status without the phase, which is the state. */
  status: moves.BatchFields;
}

const base = setup({
  types: {
    context: {} as BatchContext,
    events: {} as BatchEvent,
    tags: {} as "terminal",
    transitionMeta: {} as TransitionMeta,
  },
  guards: {
    hasFailedItems: (_, { failed }: { failed: number }) => failed > 0,
    wasCancelled: ({ context }) => context.status.reason === "Cancelled",
  },
});

const stop = {
  target: "Stopping",
  actions: write(moves.stop),
  description: "The Batch was cancelled, too many items failed, or its chunks cannot run.",
  meta: {
    writer: "controller",
    reason: ["Cancelled", "MaxFailedIndexesExceeded", "ChunkFailed", "ResultStoreChanged"],
  },
} as const;

const retry = {
  target: "Running",
  actions: write(moves.begin),
  description: "spec.attempts allows another attempt, which runs only the items that failed or did not finish.",
  meta: { writer: "controller", reopens: true },
} as const;

/** The life of a Batch. While it is running, a planner divides its items into chunks (`controllers/batch/plan.ts`). */
export const batchMachine = base.createMachine({
  id: "batch",
  description: "A Batch, which runs one program for each of its items. It ends only when none of its chunks is active.",
  context: { status: {} },
  initial: "Pending",
  states: {
    Pending: {
      description: "The controller has not processed the Batch yet.",
      on: {
        START: {
          target: "Running",
          actions: write(moves.begin),
          description: "The first attempt begins.",
          meta: { writer: "controller" },
        },
      },
    },
    Running: {
      description: "The controller hands out the pending items in chunks, and records their results.",
      on: {
        SUSPEND: {
          target: "Suspended",
          description: "spec.suspend is true.",
          meta: { writer: "controller", reason: "BatchSuspended" },
        },
        STOP: stop,
        FINISH: [
          {
            guard: { type: "hasFailedItems", params: ({ event }) => event },
            target: "Failed",
            actions: write(moves.failItems),
            description: "Every item has a result, and some items failed.",
            meta: { writer: "controller", reason: "FailedIndexes" },
          },
          {
            target: "Succeeded",
            actions: write(moves.succeed),
            description: "Every item succeeded.",
            meta: { writer: "controller", reason: "CompletionsReached" },
          },
        ],
      },
    },
    Suspended: {
      description: "The controller creates no chunks. Chunks that have started finish, and their results are recorded.",
      on: {
        RESUME: { target: "Running", description: "spec.suspend is no longer true.", meta: { writer: "controller" } },
        STOP: stop,
      },
    },
    Stopping: {
      description: "The controller cancels the active chunks, and waits for them to end.",
      on: {
        FINISH: [
          {
            guard: "wasCancelled",
            target: "Cancelled",
            actions: write(moves.end),
            description: "The last chunk of a cancelled Batch has ended.",
            meta: { writer: "controller", reason: "Cancelled" },
          },
          {
            target: "Failed",
            actions: write(moves.end),
            description: "The last chunk has ended after a failure.",
            meta: { writer: "controller", reason: ["MaxFailedIndexesExceeded", "ChunkFailed", "ResultStoreChanged"] },
          },
        ],
      },
    },
    Succeeded: { tags: ["terminal"], description: "Every item succeeded." },
    Failed: { tags: ["terminal"], description: "Some items failed, or could not run.", on: { RETRY: retry } },
    Cancelled: { tags: ["terminal"], description: "The Batch was cancelled.", on: { RETRY: retry } },
  },
});

export type BatchSnapshot = SnapshotFrom<typeof batchMachine>;

/** Converts between the statechart's state and the stored status. A Batch without a status is new. */
export const { restore: restoreBatch, toStatus: batchStatus } = stored(batchMachine, BatchStatus, { phase: "Pending" });
