import { expect, test } from "vitest";
import { parse } from "yaml";
import { checkYamlNesting, YamlNestingError } from "./yaml.ts";

/** One value in as many lists and maps as it is told. */
const forms: Record<string, (levels: number) => string> = {
  "lists in brackets": (levels) => `${"[".repeat(levels)}${"]".repeat(levels)}`,
  "maps in braces": (levels) => `${"{a: ".repeat(levels)}1${"}".repeat(levels)}`,
  "lists of dashes": (levels) => `${"- ".repeat(levels)}1`,
  "maps by indentation": (levels) => Array.from({ length: levels }, (_, level) => `${" ".repeat(level)}a:`).join("\n"),
};

test.each(Object.entries(forms))(
  "%s: what people write is read, and what ends the stack is refused before",
  (_, text) => {
    expect(() => checkYamlNesting(text(500))).not.toThrow();
    expect(() => parse(text(500))).not.toThrow();
    expect(() => checkYamlNesting(text(520))).toThrow(YamlNestingError);
  },
);

test("a text that never ends to nest is read only as far as it may go", () => {
  expect(() => checkYamlNesting("[".repeat(5_000_000))).toThrow(expect.objectContaining({ offset: 514 }));
});

test.each(["[", "]", "}"])("a text with %j without end behind its value is refused for the first of them", (piece) => {
  const error = expect.objectContaining({ offset: 2, message: "unexpected brackets or commas" });
  expect(() => checkYamlNesting(`[]${piece.repeat(3_000_000)}`)).toThrow(error);
});
