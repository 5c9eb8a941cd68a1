import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { lifecycle, lifecycles } from "../index.ts";
import { describe } from "./describe.ts";
import { flatten } from "./flatten.ts";
import { nest } from "./hierarchy.ts";

const machineOf = (statechart: Parameters<typeof flatten>[0]) =>
  createMachine({ id: "test", description: "A test.", initial: "A", states: flatten(statechart) });

const leaf = { description: "A state." };

test("a parent's transition is listed once, with every state that inherits it", () => {
  const { states, transitions } = nest(lifecycle("attempt").machine);
  expect(states.find(({ name }) => name === "Executing")?.parents).toHaveLength(3);
  expect(transitions.filter(({ event }) => event === "TIMEOUT").map(({ flatIds }) => flatIds)).toEqual([
    ["Preparing TIMEOUT", "Staging TIMEOUT", "Starting TIMEOUT", "Executing TIMEOUT"],
  ]);
});

test.each(lifecycles)("nesting $name keeps every transition exactly once", ({ machine }) => {
  const flat = describe(machine).transitions.map(({ id }) => id);
  expect(
    nest(machine)
      .transitions.flatMap(({ flatIds }) => flatIds)
      .sort(),
  ).toEqual(flat.sort());
});

test("a shared transition still moves if its target is one of the states that inherit it", () => {
  const on = { RESET: { target: "B", description: "Resets.", meta: { writer: "agent" } } };
  expect(nest(machineOf({ on, states: { A: leaf, B: leaf } })).transitions).toMatchObject([
    { id: "test RESET", from: "test", to: "B", changesState: true, flatIds: ["A RESET", "B RESET"] },
  ]);
});

test("a parent with the name of another state is rejected", () => {
  expect(() => nest(machineOf({ states: { A: { states: { A: leaf } } } }))).toThrow("test: two states are named A");
});
