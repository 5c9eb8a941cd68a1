import { expect, test } from "vitest";
import { setup } from "xstate";
import { describe } from "../lib/describe.ts";
import type { TransitionMeta } from "../lib/meta.ts";
import { writerTables } from "../lib/transition-table.ts";
import { transitionCheck } from "./transition-policy.ts";

const by = (writer: TransitionMeta["writer"], reopens?: true) => ({
  description: "d",
  meta: { writer, ...(reopens && { reopens }) },
});

const machine = setup({ types: { events: {} as { type: "GO" } | { type: "END" } | { type: "AGAIN" } } }).createMachine({
  id: "sample",
  description: "d",
  initial: "Here",
  states: {
    Here: { description: "d", on: { GO: { target: "There", ...by("agent") }, END: { target: "Over", ...by("user") } } },
    There: { description: "d", on: { END: { target: "Over", ...by(["agent", "controller"]) } } },
    Over: { description: "d", tags: ["terminal"], on: { AGAIN: { target: "Here", ...by("controller", true) } } },
  },
});

test("a table lists each writer with the phases that its transitions reach", () => {
  expect(writerTables(describe(machine))).toEqual({
    agent: { moves: { Here: ["Here", "There", "Over"], There: ["There", "Over"], Over: ["Over"] }, reopens: {} },
    controller: { moves: { Here: ["Here"], There: ["There", "Over"], Over: ["Over"] }, reopens: { Over: ["Here"] } },
    user: { moves: { Here: ["Here", "Over"], There: ["There"], Over: ["Over"] }, reopens: {} },
  });
});

test("reopening is a separate transition, and increments the attempt", () => {
  const { variables, expression } = transitionCheck(writerTables(describe(machine)));
  expect(variables.find(({ name }) => name === "reopens")?.expression).toBe("{'controller': {'Over': ['Here']}}");
  expect(expression).toContain("object.status.attempt == oldObject.status.attempt + 1");
});

test("an invalid name is rejected before it becomes CEL", () => {
  const moves = { "It's": [] };
  expect(() => transitionCheck({ agent: { moves, reopens: {} } })).toThrow("is not a valid state or writer name");
});
