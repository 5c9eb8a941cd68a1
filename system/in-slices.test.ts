import { expect, test } from "vitest";
import type { Work } from "#util/work.ts";
import { inSlices } from "./in-slices.ts";
import type { Clock } from "./ports.ts";

/** A clock that advances by the given amount each time it is read. */
function ticking(ms: number): Clock & { pauses: number } {
  let now = 0;
  return {
    pauses: 0,
    now: () => now,
    monotonic() {
      now += ms;
      return now;
    },
    after(_ms, fn) {
      this.pauses++;
      queueMicrotask(fn);
      return () => {};
    },
  };
}

function* work(steps: number): Work<string> {
  for (let step = 0; step < steps; step++) yield;
  return "done";
}

test.each([
  ["quick work is never interrupted", 0, 0],
  ["slow work yields every 10 ms", 5, 10],
  ["each longer step is a separate slice", 20, 20],
] as const)("%s", async (_, ms, pauses) => {
  const clock = ticking(ms);
  expect(await inSlices(work(20), clock)).toBe("done");
  expect(clock.pauses).toBe(pauses);
});

test("an error thrown by the work is propagated", async () => {
  // biome-ignore lint/correctness/useYield: it fails before it could be interrupted.
  const failing = (function* (): Work<never> {
    throw new Error("no");
  })();
  await expect(inSlices(failing, ticking(0))).rejects.toThrow("no");
});
