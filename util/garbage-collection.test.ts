import { GCProfiler } from "node:v8";
import { expect, test } from "vitest";
import { collectAfter } from "./garbage-collection.ts";

test("every call that reaches the byte limit runs a minor collection", () => {
  const profiler = new GCProfiler();
  profiler.start();
  for (let call = 0; call < 10; call++) collectAfter(1, 1);
  const minor = profiler.stop().statistics.filter(({ gcType }) => /Scavenge|Minor/.test(gcType));
  expect(minor.length).toBeGreaterThanOrEqual(10);
});
