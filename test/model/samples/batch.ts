import type { AnyMachineSnapshot } from "xstate";
import type { BatchEvent, BatchSnapshot } from "#machines/batch/machine.ts";
import { at, type Samples, type Walk } from "./samples.ts";

const message = "text for people";
const failure = { message, reason: "PodDeleted", isInvalid: false, inARow: 2 };

export const batchSamples: Samples<BatchEvent> = {
  CREATED: [{ type: "CREATED", now: at(1) }],
  ITEMS_SEEN: [
    {},
    { failed: 1 },
    { failed: 2 },
    { pending: 1 },
    { activeChunks: 1 },
    { total: 0 },
    { total: 0, activeChunks: 1 },
  ].map((items) => ({
    type: "ITEMS_SEEN",
    total: 2,
    pending: 0,
    failed: 0,
    activeChunks: 0,
    now: at(2),
    ...items,
  })),
  CANCELLED: [{ type: "CANCELLED", message }],
  STORE_CHANGED: [{ type: "STORE_CHANGED", message: "x".repeat(5000) }],
  CHUNKS_FAILED: [
    {},
    { inARow: 3 },
    { isInvalid: true },
    { reason: "StartFailed" },
    { reason: "InstallFailed" },
    { reason: "OutputsInvalid" },
  ].map((second) => ({
    type: "CHUNKS_FAILED",
    failures: [failure, { ...failure, message: "the second failure", ...second }],
    backoffLimit: 2,
  })),
  FAILURES_SEEN: [1, 2].map((failed) => ({ type: "FAILURES_SEEN", failed, maxFailedIndexes: 1 })),
  SPEC_SEEN: [{}, { attempts: 1 }, { cancel: true }, { suspend: true }].map((spec) => ({
    type: "SPEC_SEEN",
    cancel: false,
    suspend: false,
    attempts: 2,
    now: at(3),
    ...spec,
  })),
};

export const batchWalk: Walk = {
  samples: batchSamples,
  minimumPaths: 30,
  essence: (snapshot: AnyMachineSnapshot) => {
    const { value, context } = snapshot as BatchSnapshot;
    return [value, context.status.reason, Math.min(context.status.attempt ?? 0, 2)];
  },
};
