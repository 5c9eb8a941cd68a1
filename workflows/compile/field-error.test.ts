import { expect, test } from "vitest";
import { formatErrors, listOf } from "./field-error.ts";

test("a long error list shows the first errors and counts the rest", () => {
  const errors = Array.from({ length: 12 }, (_, n) => ({
    path: `spec.a[${n}]`,
    message: "is wrong",
    type: "FieldValueInvalid" as const,
  }));
  const lines = formatErrors(errors).split("\n");
  expect(lines).toHaveLength(11);
  expect(lines.at(-1)).toBe("and 2 more");
  expect(formatErrors(errors.slice(0, 10))).not.toContain("more");
});

test.each([
  [[], "none"],
  [["a"], "a"],
  [["a", "b", "c"], "a, b and c"],
  [["a", "b", "c", "d", "e"], "a, b, c and 2 more"],
])("%j is read as a list", (names, want) => {
  expect(listOf(names, names.length > 4 ? 3 : 4)).toBe(want);
});
