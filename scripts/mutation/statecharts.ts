import { markdownTable } from "#machines/lib/table.ts";
import { modelled } from "#test/model/models.ts";
import { type Finder, type Tally, testAllMutants } from "#test/model/mutation.ts";

/** Names of all statecharts. */
export const statechartNames = modelled.map(({ name }) => name);

/**
 * Mutates the statecharts in memory, one mutation at a time, and runs the generated tests against each mutant. It
 * deletes each transition, redirects each transition to every other state, negates each guard, and makes each guard
 * always true. Prints how many of its mutants each replay killed, and which mutants were missed or survived.
 *
 * @returns true if no mutant was missed or survived
 */
export async function testStatechartMutants(only?: string): Promise<boolean> {
  const statecharts = modelled.filter(({ name }) => only === undefined || name === only);
  const startedAt = performance.now();
  const tallies: Tally[] = [];
  for (const of of statecharts) {
    console.error(`Testing the mutants of ${of.name}`);
    tallies.push(await testAllMutants(of));
  }

  const finders: readonly Finder[] = ["pure", "status", "components"];
  const rows = tallies.map(({ statechart, faults, by, survivors }) => {
    const found = finders.map((finder) => {
      const { tried, missed } = by[finder];
      return tried === 0 ? "-" : `${tried - missed.length}/${tried}`;
    });
    return [statechart, String(faults), ...found, String(survivors.length)];
  });
  console.log(markdownTable(["chart", "faults", ...finders, "survivors"], rows));

  const problems = tallies.flatMap(({ by, survivors }) => [
    ...survivors.map((name) => `survived: ${name}`),
    ...finders.flatMap((finder) => by[finder].missed.map((name) => `missed by the replay "${finder}": ${name}`)),
  ]);
  for (const line of problems) console.log(line);
  const faults = tallies.reduce((sum, tally) => sum + tally.faults, 0);
  const survivors = tallies.reduce((sum, tally) => sum + tally.survivors.length, 0);
  console.log(`${faults} faults, ${survivors} survivors, ${Math.round((performance.now() - startedAt) / 1000)} s`);
  return problems.length === 0;
}
