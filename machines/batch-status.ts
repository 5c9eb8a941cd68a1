/** The status updates of a Batch's transitions, as pure functions from the old fields to the new fields. */
import type { BatchStatus } from "#api/kinds/batch.ts";
import { timestamp } from "#api/time.ts";
import { clip } from "./lib/text.ts";

/** A Batch's status without its phase. */
export type BatchFields = Omit<BatchStatus, "phase">;

export type StopReason = "Cancelled" | "MaxFailedIndexesExceeded" | "ChunkFailed" | "ResultStoreChanged";

/** Begins an attempt. */
export function begin(fields: BatchFields, { now }: { now: number }): BatchFields {
  const { reason: _reason, message: _message, completionTime: _time, ...rest } = fields;
  return { ...rest, attempt: (fields.attempt ?? 0) + 1, startTime: timestamp(now) };
}

export function stop(fields: BatchFields, { reason, message }: { reason: StopReason; message: string }): BatchFields {
  return { ...fields, reason, message: clip(message) };
}

export function end(fields: BatchFields, { now }: { now: number }): BatchFields {
  return { ...fields, completionTime: timestamp(now) };
}

export function succeed(fields: BatchFields, event: { now: number }): BatchFields {
  return { ...end(fields, event), reason: "CompletionsReached", message: "all items succeeded" };
}

export function failItems(fields: BatchFields, event: { failed: number; now: number }): BatchFields {
  const message = `${event.failed} ${event.failed === 1 ? "item" : "items"} failed`;
  return { ...end(fields, event), reason: "FailedIndexes", message };
}
