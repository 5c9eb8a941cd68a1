import { expect, test } from "vitest";
import { type ConcurrencyEvent, concurrencyMachine, concurrencyStatus, restoreConcurrency } from "./concurrency.ts";
import { step } from "./lib/settle.ts";

const joined = { group: "deploy", joinTime: "2026-01-01T00:00:00Z" };
const after = (...events: ConcurrencyEvent[]) =>
  concurrencyStatus(
    events.reduce(
      (snapshot, event) => step(concurrencyMachine, snapshot, event).snapshot,
      restoreConcurrency({ ...joined, phase: "Pending" }),
    ),
  );

test("a member that proceeds no longer reports what it waited for", () => {
  expect(after({ type: "WAIT", message: "for a" }, { type: "PROCEED" })).toEqual({ ...joined, phase: "InProgress" });
});

test("a superseded member stays cancelled when the newer member leaves", () => {
  expect(after({ type: "SUPERSEDE", message: "by b" }, { type: "PROCEED" })).toMatchObject({
    phase: "Cancelled",
    message: "by b",
  });
});
