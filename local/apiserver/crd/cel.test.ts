import { parse } from "@bufbuild/cel";
import { expect, test } from "vitest";
import { platformCrds } from "../crds.ts";
import { evaluateCel, optional, unescapeFields } from "./cel.ts";

test.each<[string, unknown, unknown]>([
  ["self.a + 1 == 3", { a: 2 }, true],
  ["'%d'.format([self.a])", { a: 2 }, "2"],
  ["has(self.__function__)", { function: {} }, true],
  ["has(self.a) || has(self.constructor)", { a: undefined }, false],
  ["self.a == self.b", { a: { $typeName: "x", constructor: 1 }, b: { constructor: 1, $typeName: "x" } }, true],
  ["self.hasValue() && !self.value()", optional(false), true],
  ["self.hasValue()", optional(undefined), false],
])("evaluates %s", (source, self, expected) => {
  expect(evaluateCel(source, { self })).toBe(expected);
});

test("sees a change to an object that is not frozen", () => {
  const self = { a: "x" };
  expect(evaluateCel("self.a", { self })).toBe("x");

  self.a = "y";
  expect(evaluateCel("self.a", { self })).toBe("y");
});

test("every expression of the CRDs can be parsed", () => {
  const sources = new Set<string>();
  JSON.stringify(platformCrds(), (key, value: unknown) => {
    if ((key === "rule" || key === "messageExpression") && typeof value === "string") sources.add(value);
    return value;
  });
  expect(sources.size).toBeGreaterThan(40);

  for (const source of sources) expect(() => parse(unescapeFields(source)), source).not.toThrow();
});
