import { expect, test } from "vitest";
import type { TimelineEntry } from "#api/history/timeline.ts";
import { lifecycle } from "#machines/index.ts";
import { describe } from "#machines/lib/describe.ts";
import { outgoingTransitions } from "#machines/lib/reach.ts";
import { historySteps } from "./statechart.ts";

const run = describe(lifecycle("run").machine);
const at = (second: number) => `2026-01-01T00:00:0${second}Z`;
const created = { to: "Pending", time: at(1) };

const stepsOf = (entries: readonly TimelineEntry[], dropped = 0) =>
  historySteps(run, { entries, dropped }).map(({ transitions, durationMs }) => [transitions, durationMs]);

test("each entry is linked to its transition, and lasts until the next entry", () => {
  const assigned = { from: "Pending", to: "Scheduled", event: "ASSIGN", time: at(3) };
  const handedBack = { from: "Scheduled", to: "Pending", event: "HAND_BACK", time: at(4) };
  expect(stepsOf([created, assigned, handedBack])).toEqual([
    [[], 2000],
    [["Pending ASSIGN"], 1000],
    [["Scheduled HAND_BACK"], undefined],
  ]);
});

test("an entry without a previous state is not linked to any transition, and the gap has no duration", () => {
  expect(stepsOf([created, { to: "Cancelled", event: "CANCEL", time: at(5) }])).toEqual([
    [[], undefined],
    [[], undefined],
  ]);
});

test("the first state has no duration if later transitions were dropped", () => {
  const assigned = { from: "Pending", to: "Scheduled", time: at(9) };
  expect(stepsOf([created, assigned], 4)[0]).toEqual([[], undefined]);
});

test("a clock that is behind does not cause a negative duration", () => {
  expect(stepsOf([created, { from: "Pending", to: "Scheduled", time: at(0) }])[0]).toEqual([[], 0]);
});

test("the senders of the next events are named", () => {
  const next = outgoingTransitions(run, "Pending");
  expect(next.map(({ to }) => to)).toContain("Scheduled");
  expect(next.every(({ writers, changesState }) => changesState && writers.length > 0)).toBe(true);
});
