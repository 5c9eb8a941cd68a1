import { describe, expect, test } from "vitest";
import { describe as describeChart } from "#machines/lib/describe.ts";
import { arrangedPaths } from "./arranged-paths.ts";
import { arrangementsOf } from "./arrangements/index.ts";
import { modelled } from "./models.ts";
import { deleted, type Mutant, MutantTester, negated, retargeted, unchanged, unguarded } from "./mutants.ts";
import { isFoundByComponents } from "./mutation.ts";

/**
 * Picks one wrong target for each transition, based on its position, so that all states are used.
 * `npm run test:mutation` tries every target.
 */
function sample(mutants: readonly Mutant[], states: number): Mutant[] {
  const targets = states - 1;
  return mutants.filter((_, index) => index % targets === Math.floor(index / targets) % targets);
}

test("a statechart that rejects an expired deadline is detected", async () => {
  const gate = modelled.find(({ name }) => name === "step-gate");
  const mutant = gate && deleted(gate).findLast(({ event }) => event === "DEADLINE_PASSED");
  if (gate === undefined || mutant === undefined) throw new RangeError("the gate has no deadline");

  expect(await isFoundByComponents(gate, mutant, arrangedPaths(gate, arrangementsOf(gate.name)))).toBe(true);
});

describe.each(modelled)("$name", (lifecycle) => {
  const tester = new MutantTester(lifecycle);
  const control = unchanged(lifecycle).filter((_, index) => index % 5 === 0);
  const survivors = (mutants: readonly Mutant[]) =>
    mutants.filter((mutant) => !tester.finds(mutant, "memory")).map(({ name }) => name);

  test("an unchanged statechart has no findings", () => {
    for (const each of control) expect(tester.finds(each, "memory"), each.name).toBe(false);
  });

  test("detects a deleted transition", () => {
    const mutants = deleted(lifecycle);
    expect(mutants.length).toBe(describeChart(lifecycle.machine).transitions.length);
    expect(survivors(mutants)).toEqual([]);
  });

  test("detects a transition with a wrong target", () => {
    const mutants = sample(retargeted(lifecycle), Object.keys(lifecycle.machine.states).length);
    expect(mutants.length).toBe(describeChart(lifecycle.machine).transitions.length);
    expect(survivors(mutants)).toEqual([]);
  });

  test("also detects a wrong target through the status", () => {
    if (lifecycle.persistence === undefined) return;

    const few = retargeted(lifecycle).filter((_, index) => index % 20 === 0);
    expect(few.filter((mutant) => !tester.finds(mutant, "status")).map(({ name }) => name)).toEqual([]);
  });

  test("the real components fail with a deleted transition", async () => {
    const mutants = deleted(lifecycle);
    const [mutant] = mutants.slice(Math.floor(mutants.length / 2));
    if (mutant === undefined) throw new RangeError(lifecycle.name);

    const paths = arrangedPaths(lifecycle, arrangementsOf(lifecycle.name));
    expect(await isFoundByComponents(lifecycle, mutant, paths), mutant.name).toBe(true);
  });

  test("detects a negated or always-true guard", () => {
    const mutants = [...negated(lifecycle), ...unguarded(lifecycle)];
    expect(mutants.length > 0).toBe(describeChart(lifecycle.machine).guards.length > 0);
    expect(survivors(mutants)).toEqual([]);
  });
});
