import { expect, test } from "vitest";
import type { BatchStatus } from "#api/kinds/batch.ts";
import { type BatchEvent, batchMachine, batchStatus, restoreBatch } from "./batch.ts";
import { step } from "./lib/settle.ts";

const now = Date.parse("2026-07-06T12:00:00Z");
const start: BatchEvent = { type: "START", now };
const retry: BatchEvent = { type: "RETRY", now };
const suspend: BatchEvent = { type: "SUSPEND" };
const cancel: BatchEvent = { type: "STOP", reason: "Cancelled", message: "The Batch was cancelled." };
const finish = (failed: number): BatchEvent => ({ type: "FINISH", failed, now });

/** Restores the machine from the stored status before each event, as the controller does. */
function after(...events: BatchEvent[]): BatchStatus | undefined {
  let status: BatchStatus | undefined;
  for (const event of events) status = batchStatus(step(batchMachine, restoreBatch(status), event).snapshot);
  return status;
}

test("a Batch succeeds only if no item failed", () => {
  expect(after(start, finish(0))).toMatchObject({ phase: "Succeeded", reason: "CompletionsReached" });
  expect(after(start, finish(1))).toMatchObject({ phase: "Failed", reason: "FailedIndexes" });
});

test("a suspended Batch does not finish until it is resumed or stopped", () => {
  expect(after(start, suspend, finish(0))?.phase).toBe("Suspended");
  expect(after(start, suspend, { type: "RESUME" }, finish(0))?.phase).toBe("Succeeded");
  expect(after(start, suspend, cancel, finish(0))?.phase).toBe("Cancelled");
});

test("the first reason to stop decides how a Batch ends", () => {
  const stop: BatchEvent = { type: "STOP", reason: "MaxFailedIndexesExceeded", message: "Too many items failed." };
  expect(after(start, stop, cancel, finish(3))).toMatchObject({ phase: "Failed", reason: "MaxFailedIndexesExceeded" });
});

test("only a failed or cancelled Batch can be retried", () => {
  expect(after(start, finish(1), retry)?.phase).toBe("Running");
  expect(after(start, cancel, finish(0), retry, finish(0))?.phase).toBe("Succeeded");
  expect(after(start, cancel, retry)?.phase).toBe("Stopping");
  expect(after(start, finish(0), retry)?.phase).toBe("Succeeded");
});
