import type { AnyMachineSnapshot } from "xstate";
import type { BatchEvent, BatchSnapshot } from "#machines/batch.ts";
import { at, type Samples, type Walk } from "./samples.ts";

const message = "text for people";

export const batchSamples: Samples<BatchEvent> = {
  START: [{ type: "START", now: at(1) }],
  SUSPEND: [{ type: "SUSPEND" }],
  RESUME: [{ type: "RESUME" }],
  STOP: [
    { type: "STOP", reason: "Cancelled", message },
    { type: "STOP", reason: "MaxFailedIndexesExceeded", message },
    { type: "STOP", reason: "ChunkFailed", message: "x".repeat(5000) },
  ],
  FINISH: [0, 1, 2].map((failed) => ({ type: "FINISH", failed, now: at(2) })),
  RETRY: [{ type: "RETRY", now: at(3) }],
};

export const batchWalk: Walk = {
  samples: batchSamples,
  essence: (snapshot: AnyMachineSnapshot) => {
    const { value, context } = snapshot as BatchSnapshot;
    return [value, context.status.reason, Math.min(context.status.attempt ?? 0, 2)];
  },
};
