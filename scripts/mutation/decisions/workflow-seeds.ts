/** The first seeds of `npm run sim -- --workflows`. */
import { expect, test } from "vitest";
import { checkScenario } from "#test/workflows/compare-seeds.ts";
import { generateScenario } from "#test/workflows/generator/scenario.ts";
import { simulatedOptions } from "#test/workflows/simulated-cluster.ts";

test.each(Array.from({ length: 150 }, (_, index) => index + 1))("workflow %i", async (seed) => {
  const { differences } = await checkScenario(generateScenario(seed, simulatedOptions));
  expect(differences).toEqual([]);
});
