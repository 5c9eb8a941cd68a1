import { expect, test } from "vitest";
import { flatten } from "./flatten.ts";

test("a state has the transitions of all its parents, and of no other", () => {
  const chart = {
    on: { ALL: "B" },
    states: { parent: { on: { SOME: "B" }, states: { A: { on: { OWN: "B" } } } }, B: { tags: ["end"] } },
  };
  expect(flatten(chart)).toEqual({
    A: { on: { OWN: "B", SOME: "B", ALL: "B" } },
    B: { tags: ["end"], on: { ALL: "B" } },
  });
});

test("an event that both a state and its parent handle is rejected", () => {
  expect(() => flatten({ on: { GO: "A" }, states: { A: { on: { GO: "A" } } } })).toThrow(
    "A and its parent both handle GO",
  );
});
