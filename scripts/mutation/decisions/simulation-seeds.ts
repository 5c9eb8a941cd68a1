/** The first seeds of `npm run sim`. Unlike the simulation's own tests, these tests do not shrink a failure. */
import { expect, test } from "vitest";
import { faultKinds } from "#test/simulation/faults.ts";
import { simulate } from "#test/simulation/simulate.ts";

test.each([1, 2, 3, 4, 5, 6, 7, 8, 9])("seed %i", async (seed) => {
  expect((await simulate({ seed })).violations.map(({ rule }) => rule)).toEqual([]);
});

test.each([7, 9, 10])("the schedules of seed %i, without faults", async (seed) => {
  const { violations } = await simulate({ seed, maxOperations: 0, seconds: 300, without: new Set(faultKinds) });
  expect(violations.map(({ rule }) => rule)).toEqual([]);
});
