import { type SnapshotFrom, setup } from "xstate";
import { BatchStatus } from "#api/kinds/batch.ts";
import type { StoredTypes } from "../lib/meta.ts";
import { stay } from "../lib/observe.ts";
import { stored } from "../lib/persist.ts";
import { write } from "../lib/write.ts";
import * as updates from "./status.ts";

/** The controller sends every event. `now` is milliseconds since the epoch. */
export type BatchEvent =
  | { type: "CREATED"; now: number }
  | ({ type: "ITEMS_SEEN"; now: number } & Items)
  /** The user or the Batch's WorkflowRun has cancelled the Batch. */
  | { type: "CANCELLED"; message: string }
  /** The Runtime no longer has the artifact store that holds the results. */
  | { type: "STORE_CHANGED"; message: string }
  | ({ type: "CHUNKS_FAILED" } & updates.ChunkFailures)
  /** The Batch has `spec.maxFailedIndexes`. */
  | { type: "FAILURES_SEEN"; failed: number; maxFailedIndexes: number }
  | ({ type: "SPEC_SEEN"; now: number } & Requested);

interface Items {
  /** The number of all items. */
  readonly total: number;
  /** The number of items that are not in a chunk and have no result. */
  readonly pending: number;
  readonly failed: number;
  readonly activeChunks: number;
  /** Set while the items in an artifact have to be listed, kept results copied, or all results combined. */
  readonly storeWork?: "List" | "Copy" | "Combine" | undefined;
}

/** What the spec of the Batch, or its WorkflowRun, requests. */
interface Requested {
  readonly cancel: boolean;
  readonly suspend: boolean;
  readonly attempts: number;
}

const areDone = ({ pending, activeChunks, storeWork }: Items): boolean =>
  pending === 0 && activeChunks === 0 && storeWork === undefined;

const base = setup({
  types: {} as StoredTypes<updates.BatchFields, BatchEvent>,
  guards: {
    /** The Batch has no items, no chunk is active, and nothing is left to list or combine. */
    hasNoItems: (_, items: Items) => areDone(items) && items.total === 0,
    /** Every item has succeeded, no chunk is active, and nothing is left to list or combine. */
    allSucceeded: (_, items: Items) => areDone(items) && items.failed === 0,
    /** Every item has a result, no chunk is active, and nothing is left to list or combine. */
    allFinished: (_, items: Items) => areDone(items),
    /** Every other chunk would fail in the same way, or more than spec.backoffLimit chunks failed in a row. */
    isNotRetryable: (_, failures: updates.ChunkFailures) => updates.fatalFailure(failures) !== undefined,
    /** More than spec.maxFailedIndexes items have failed. */
    tooManyFailed: (_, items: { failed: number; maxFailedIndexes: number }) => items.failed > items.maxFailedIndexes,
    /** The Batch or its WorkflowRun is suspended. */
    isSuspended: (_, { suspend }: Requested) => suspend,
    /** Neither the Batch nor its WorkflowRun is suspended. */
    isResumed: (_, { suspend }: Requested) => !suspend,
    /** A chunk has not ended yet. */
    hasActiveChunks: (_, { activeChunks }: Items) => activeChunks > 0,
    /** The Batch began to stop because it was cancelled. */
    wasCancelled: ({ context }) => context.status.reason === "Cancelled",
    /**
     * spec.attempts or a Retry of the WorkflowRun allows another attempt, and the Batch is neither cancelled nor
     * suspended.
     */
    retryAllowed: ({ context }, { attempts, cancel, suspend }: Requested) =>
      (context.status.attempt ?? 0) < attempts && !cancel && !suspend,
  },
});

/** The reasons to stop before all items have run. */
const stops = base.createStateConfig({
  on: {
    CANCELLED: {
      target: "Stopping",
      actions: write(updates.stop, { reason: "Cancelled" }),
      description: "The Batch was cancelled, or its WorkflowRun is stopping.",
      meta: { writer: "controller", reason: "Cancelled" },
    },
    STORE_CHANGED: {
      target: "Stopping",
      actions: write(updates.stop, { reason: "ResultStoreChanged" }),
      description: "The Runtime's artifact store has changed, and all results must be in one store.",
      meta: { writer: "controller", reason: "ResultStoreChanged" },
    },
    CHUNKS_FAILED: {
      guard: { type: "isNotRetryable", params: ({ event }) => event },
      target: "Stopping",
      actions: write(updates.stopForChunk),
      description: "The chunks cannot run.",
      meta: { writer: "controller", reason: "ChunkFailed" },
    },
    FAILURES_SEEN: {
      guard: { type: "tooManyFailed", params: ({ event }) => event },
      target: "Stopping",
      actions: write(updates.stopForItems),
      description: "More than spec.maxFailedIndexes items have failed.",
      meta: { writer: "controller", reason: "MaxFailedIndexesExceeded" },
    },
  },
});

const retry = base.createStateConfig({
  on: {
    SPEC_SEEN: {
      guard: { type: "retryAllowed", params: ({ event }) => event },
      target: "Running",
      actions: write(updates.begin),
      description:
        "spec.attempts or a Retry of the WorkflowRun allows another attempt, which runs only the items that failed or did not finish.",
      meta: { writer: "controller", reopens: true },
    },
  },
});

/** The life of a Batch. While it is running, a planner divides its items into chunks (`add-ons/batches/controller/plan.ts`). */
export const batchMachine = base.createMachine({
  id: "batch",
  description: "A Batch, which runs one program for each of its items. It ends only when none of its chunks is active.",
  context: { status: {} },
  initial: "Pending",
  states: {
    Pending: {
      description: "The controller has not processed the Batch yet.",
      on: {
        CREATED: {
          target: "Running",
          actions: write(updates.begin),
          description: "The first attempt begins.",
          meta: { writer: "controller" },
        },
      },
    },
    Running: {
      description:
        "The controller hands out the pending items in chunks, and records their results. A chunk without items first lists the items of an artifact, and finally combines the results if spec.combine is true.",
      on: {
        ITEMS_SEEN: [
          {
            guard: { type: "hasNoItems", params: ({ event }) => event },
            target: "Succeeded",
            actions: write(updates.succeedEmpty),
            description: "The list of items is empty. A job has such a Batch only with `allow-empty`.",
            meta: { writer: "controller", reason: "BatchEmpty" },
          },
          {
            guard: { type: "allSucceeded", params: ({ event }) => event },
            target: "Succeeded",
            actions: write(updates.succeed),
            description: "Every item succeeded.",
            meta: { writer: "controller", reason: "CompletionsReached" },
          },
          {
            guard: { type: "allFinished", params: ({ event }) => event },
            target: "Failed",
            actions: write(updates.failItems),
            description: "Every item has a result, and some items failed.",
            meta: { writer: "controller", reason: "FailedIndexes" },
          },
        ],
        ...stops.on,
        SPEC_SEEN: {
          guard: { type: "isSuspended", params: ({ event }) => event },
          target: "Suspended",
          description: "spec.suspend is true, or the Batch's WorkflowRun is suspended.",
          meta: { writer: "controller", reason: "BatchSuspended" },
        },
      },
    },
    Suspended: {
      description: "The controller creates no chunks. Chunks that have started finish, and their results are recorded.",
      on: {
        ...stops.on,
        SPEC_SEEN: {
          guard: { type: "isResumed", params: ({ event }) => event },
          target: "Running",
          description: "spec.suspend is no longer true.",
          meta: { writer: "controller" },
        },
      },
    },
    Stopping: {
      description: "The controller cancels the active chunks, and waits for them to end.",
      on: {
        ITEMS_SEEN: [
          {
            guard: { type: "hasActiveChunks", params: ({ event }) => event },
            actions: stay,
            description: "The Batch waits for its active chunks to end.",
            meta: { writer: "controller" },
          },
          {
            guard: "wasCancelled",
            target: "Cancelled",
            actions: write(updates.end),
            description: "The last chunk of a cancelled Batch has ended.",
            meta: { writer: "controller", reason: "Cancelled" },
          },
          {
            target: "Failed",
            actions: write(updates.end),
            description: "The last chunk has ended after a failure.",
            meta: { writer: "controller", reason: ["MaxFailedIndexesExceeded", "ChunkFailed", "ResultStoreChanged"] },
          },
        ],
      },
    },
    Succeeded: { tags: ["terminal"], description: "Every item succeeded." },
    Failed: { tags: ["terminal"], description: "Some items failed, or could not run.", on: retry.on },
    Cancelled: { tags: ["terminal"], description: "The Batch was cancelled.", on: retry.on },
  },
});

export type BatchSnapshot = SnapshotFrom<typeof batchMachine>;

/** Converts between the statechart's state and the stored status. A Batch without a status is new. */
export const { restore: restoreBatch, toStatus: batchStatus } = stored(batchMachine, BatchStatus, { phase: "Pending" });
