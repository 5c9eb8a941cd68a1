import { expect, test } from "vitest";
import { FinishedAttempts } from "#runtime/executor/finished-attempts.ts";

const id = (runUid: string, attempt: number) => ({ runUid, attempt });

test("ending an attempt ends all earlier attempts, but not later ones", () => {
  const finished = new FinishedAttempts();
  finished.add(id("a", 3));
  expect([1, 2, 3, 4].map((attempt) => finished.has(id("a", attempt)))).toEqual([true, true, true, false]);
  finished.add(id("a", 1));
  expect(finished.has(id("a", 3))).toBe(true);
  expect(finished.has(id("b", 1))).toBe(false);
});

test("the least recently used Runs are dropped first", () => {
  const finished = new FinishedAttempts(2);
  finished.add(id("a", 1));
  finished.add(id("b", 1));
  finished.add(id("a", 1));
  finished.add(id("c", 1));
  expect(["a", "b", "c"].map((runUid) => finished.has(id(runUid, 1)))).toEqual([true, false, true]);
});
