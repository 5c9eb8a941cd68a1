/** The status updates of a Batch's transitions, as pure functions from the old fields to the new fields. */

import type { BatchStatus } from "#api/kinds/batch.ts";
import { finalRunFailures } from "#api/status/reasons.ts";
import { timestamp } from "#util/time.ts";
import { clip } from "../lib/text.ts";

/** A Batch's status without its phase. */
export type BatchFields = Omit<BatchStatus, "phase">;

type StopReason = "Cancelled" | "MaxFailedIndexesExceeded" | "ChunkFailed" | "ResultStoreChanged";

export interface ChunkFailure {
  readonly message: string;
  /** The reason in the status of the chunk's Run. It is empty if there is none. */
  readonly reason: string;
  /** Whether the API server rejected the Run as invalid. */
  readonly isInvalid: boolean;
  /** The number of failures in a row, including this one. It is 0 if the Run does not exist. */
  readonly inARow: number;
}

/** The chunks that have failed since the last status write. */
export interface ChunkFailures {
  readonly failures: readonly ChunkFailure[];
  readonly backoffLimit: number;
}

/** Every other chunk would fail in the same way. */
const finalReasons: ReadonlySet<string> = new Set([...finalRunFailures, "StartFailed", "InstallFailed"]);

/** Returns the first failure after which the Batch cannot continue. */
export const fatalFailure = ({ failures, backoffLimit }: ChunkFailures): ChunkFailure | undefined =>
  failures.find(({ reason, isInvalid, inARow }) => isInvalid || finalReasons.has(reason) || inARow > backoffLimit);

/** Begins an attempt. */
export function begin(fields: BatchFields, { now }: { now: number }): BatchFields {
  const { reason: _reason, message: _message, completionTime: _time, ...rest } = fields;
  return { ...rest, attempt: (fields.attempt ?? 0) + 1, startTime: timestamp(now) };
}

export function stop(fields: BatchFields, { reason, message }: { reason: StopReason; message: string }): BatchFields {
  return { ...fields, reason, message: clip(message) };
}

export function stopForChunk(fields: BatchFields, failures: ChunkFailures): BatchFields {
  return stop(fields, { reason: "ChunkFailed", message: fatalFailure(failures)?.message ?? "" });
}

export function stopForItems(fields: BatchFields, { maxFailedIndexes }: { maxFailedIndexes: number }): BatchFields {
  const message = `the number of failed items exceeded the limit of ${maxFailedIndexes}`;
  return stop(fields, { reason: "MaxFailedIndexesExceeded", message });
}

export function end(fields: BatchFields, { now }: { now: number }): BatchFields {
  return { ...fields, completionTime: timestamp(now) };
}

export function succeed(fields: BatchFields, event: { now: number }): BatchFields {
  return { ...end(fields, event), reason: "CompletionsReached", message: "all items succeeded" };
}

export function succeedEmpty(fields: BatchFields, event: { now: number }): BatchFields {
  return { ...end(fields, event), reason: "BatchEmpty", message: "there were no items" };
}

export function failItems(fields: BatchFields, event: { failed: number; now: number }): BatchFields {
  const message = `${event.failed} ${event.failed === 1 ? "item" : "items"} failed`;
  return { ...end(fields, event), reason: "FailedIndexes", message };
}
