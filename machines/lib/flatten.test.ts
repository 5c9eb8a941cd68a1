import { expect, test } from "vitest";
import { flatten } from "./flatten.ts";

test("a state has the transitions of all its parents, and of no other", () => {
  const statechart = {
    on: { ALL: "B" },
    states: { parent: { on: { SOME: "B" }, states: { A: { on: { OWN: "B" } } } }, B: { tags: ["end"] } },
  };
  const root = { name: "", description: "", events: ["ALL"] };
  const parent = { name: "parent", description: "", events: ["SOME"] };
  expect(flatten(statechart)).toEqual({
    A: { on: { OWN: "B", SOME: "B", ALL: "B" }, meta: { parents: [root, parent] } },
    B: { tags: ["end"], on: { ALL: "B" }, meta: { parents: [root] } },
  });
});

test("an event that both a state and its parent handle is rejected", () => {
  expect(() => flatten({ on: { GO: "A" }, states: { A: { on: { GO: "A" } } } })).toThrow(
    "A and its parent both handle GO",
  );
});
