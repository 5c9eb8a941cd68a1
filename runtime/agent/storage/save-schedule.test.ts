import { expect, test } from "vitest";
import { graceIfDue, latestStarts } from "./save-schedule.ts";

const gib = 1024 ** 3;

test("saves add up, and a large workspace takes no time away from a small one", () => {
  const sizes = new Map([
    ["large", { bytes: 3 * gib, entries: 0 }],
    ["empty", { bytes: 0, entries: 0 }],
    ["many files", { bytes: gib, entries: 100_000 }],
  ]);
  const starts = latestStarts(sizes, 330_000, 300_000);
  const seconds = [...starts].map(([name, start]) => [name, Math.round(start / 1000)]);
  expect(Object.fromEntries(seconds)).toEqual({ empty: 315, "many files": 233, large: 137 });
});

test.each<[string, boolean, number, number | undefined, number | undefined]>([
  ["a task with a short save gets the whole drain", true, 299_000, 375_000, undefined],
  ["a task stops at the drain timeout", true, 300_000, 375_000, 60_000],
  ["a task without a workspace stops then too", true, 300_000, undefined, 60_000],
  ["a task continues while its grace period and its save fit", true, 139_000, 200_000, undefined],
  ["a task gets its grace period before a long save", true, 140_200, 200_000, 60_000],
  ["a task shares the remaining time with a save that is late", true, 350_000, 200_000, 20_000],
  ["an upload continues after the drain timeout", false, 360_000, 375_000, undefined],
  ["an upload stops when the save must start", false, 373_000, 375_000, 2000],
  ["a session without a workspace is left alone", false, 389_000, undefined, undefined],
])("%s", (_, isRunningTask, now, saveStart, want) => {
  const times = { now, saveStart, drainEnd: 300_000, podEnd: 390_000 };
  expect(graceIfDue({ graceMs: 60_000, isRunningTask }, times)).toBe(want);
});

test.each([
  ["a short drain timeout sets aside the estimate", 90, 96],
  ["the default drain timeout sets aside the estimate", 300, 96],
  ["a longer drain timeout gives half of its extra time to the save", 600, 246],
  ["a save gets at most four times its estimate", 3600, 384],
])("%s", (_, drainSeconds, saveSeconds) => {
  const sizes = new Map([
    ["large", { bytes: 3 * gib, entries: 0 }],
    ["empty", { bytes: 0, entries: 0 }],
  ]);
  const starts = latestStarts(sizes, (drainSeconds + 30) * 1000, drainSeconds * 1000);
  const lastStart = (drainSeconds + 15) * 1000;
  expect(starts.get("empty")).toBe(lastStart);
  expect(starts.get("large")).toBeCloseTo(lastStart - saveSeconds * 1000);
});
