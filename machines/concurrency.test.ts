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

test("whose turn has come says no longer whom it waited for", () => {
  expect(after({ type: "WAIT", message: "for a" }, { type: "PROCEED" })).toEqual({ ...joined, phase: "InProgress" });
});

test("who has lost its place does not get it back when the other one leaves", () => {
  expect(after({ type: "SUPERSEDE", message: "by b" }, { type: "PROCEED" })).toMatchObject({
    phase: "Cancelled",
    message: "by b",
  });
});
