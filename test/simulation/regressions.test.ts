import { queryObjects } from "node:v8";
import { expect, test } from "vitest";
import { explainFailure } from "./failure.ts";
import { simulate } from "./simulate.ts";
import { World } from "./world.ts";

/**
 * Seeds that have revealed a bug, by description. Code changes alter what happens in a world, so each bug also has a dedicated
 * test.
 */
const seeds: Record<string, number> = {
  "an agent dies before it has removed the files of an attempt, and the Run is elsewhere when the next one starts": 2101,
  "a Run and its workspace are deleted while no agent is there": 1349,
  "a Terminate is seen in the same pass as the end of a step": 294,
  "a suspended run with a run below it is terminated": 639,
  "a run is created while its action is being rejected for a missing target": 4266,
};

test.each(Object.entries(seeds))("%s", async (_, seed) => {
  const result = await simulate({ seed });
  if (result.violations.length > 0) expect.fail(await explainFailure(result, { seed }));
});

test.each([
  ["a Run comes while the program of a deleted one is still being ended", 11531],
  ["a Runtime is deleted between the order of a step and the creation of its Run", 13257],
  ["the watch falls silent behind the creation of a run that has the turn in its group", 57080],
  ["a run is superseded in the same pass in which it times out", 59604],
])("in a short world, %s", async (_, seed) => {
  expect((await simulate({ seed, seconds: 50 })).violations).toEqual([]);
});

test("a finished world is garbage-collected, so that a thread can run thousands", async () => {
  const count = () => queryObjects(World, { format: "count" });
  const before = count();
  for (const seed of [294, 639, 1349, 2101]) await simulate({ seed, seconds: 50 });
  // V8 may retain the world that it ran last.
  await expect.poll(count, { interval: 1000 }).toBeLessThanOrEqual(before + 1);
});
