import { expect, test } from "vitest";
import { injectedBugs } from "./injected-bugs.ts";
import { targets } from "./targets.ts";

test.each(targets.map((target) => [`${target.name}: ${target.holds}`, target] as const))("%s", async (_, target) => {
  const { outcomes, failure } = await target.run({ seed: 1, runs: target.sliceRuns });
  expect(failure).toBeUndefined();
  expect(Object.keys(outcomes).sort()).toEqual([...target.outcomes].sort());
});

test.each(Object.entries(injectedBugs))("finds the planted bug: %s", async (_, target) => {
  const { failure } = await target.run({ seed: 1, runs: 3000 });
  expect(failure).toMatchObject({ input: expect.stringMatching(/./), error: expect.stringMatching(/./) });
});

test("every target has a planted bug", () => {
  const coveredTargets = new Set(Object.values(injectedBugs).map(({ name }) => name));
  expect([...coveredTargets].sort()).toEqual(targets.map(({ name }) => name).sort());
});
