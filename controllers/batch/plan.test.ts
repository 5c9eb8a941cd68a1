import { expect, test } from "vitest";
import { readLedger } from "#api/batch-ledger.ts";
import { handOut } from "./plan.ts";

const now = Date.parse("2026-07-06T12:00:00Z");

test("a small Batch starts with one chunk, and uses its other slots if that chunk is slow", () => {
  const probing = handOut(readLedger(undefined, 10), 4, 500, now);
  expect(probing.chunks.map(({ indexes }) => indexes)).toEqual([[0, 3]]);
  expect(handOut(probing, 4, 500, now + 199)).toEqual(probing);
  expect(handOut(probing, 4, 500, now + 200).chunks).toHaveLength(4);
});

test("a large Batch uses all its slots from the start", () => {
  expect(handOut(readLedger(undefined, 1000), 4, 500, now).chunks).toHaveLength(4);
});
