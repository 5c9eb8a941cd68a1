import { expect, test } from "vitest";
import { compileSelector } from "./label-selector.ts";
import { Repellents } from "./repellents.ts";

test("a Pod repels until its last Run with that term has ended", () => {
  const repellents = new Repellents();
  const selector = compileSelector({ matchLabels: { app: "x" } });
  repellents.add(selector, "p");
  repellents.add(selector, "p");
  repellents.remove(selector, "p");
  expect([...repellents.podsRepelling({ app: "x" })]).toEqual(["p"]);
  expect([...repellents.podsRepelling({ app: "y" })]).toEqual([]);
  repellents.remove(selector, "p");
  expect([[...repellents.podsRepelling({ app: "x" })], repellents.size]).toEqual([[], 0]);
});
