import { expect, test } from "vitest";
import { parse } from "yaml";
import { checkYamlLimits, YamlLimitError } from "./yaml-limits.ts";

/** Functions that nest one value in the given number of lists and maps. */
const forms: Record<string, (levels: number) => string> = {
  "lists in brackets": (levels) => `${"[".repeat(levels)}${"]".repeat(levels)}`,
  "maps in braces": (levels) => `${"{a: ".repeat(levels)}1${"}".repeat(levels)}`,
  "lists of dashes": (levels) => `${"- ".repeat(levels)}1`,
  "maps by indentation": (levels) => Array.from({ length: levels }, (_, level) => `${" ".repeat(level)}a:`).join("\n"),
};

test.each(Object.entries(forms))(
  "%s: accepts realistic nesting, and rejects nesting that would overflow the stack",
  (_, text) => {
    expect(() => checkYamlLimits(text(500))).not.toThrow();
    expect(() => parse(text(500))).not.toThrow();
    expect(() => checkYamlLimits(text(520))).toThrow(YamlLimitError);
  },
);

test("stops reading endlessly nested input at the limit", () => {
  expect(() => checkYamlLimits("[".repeat(3_000_000))).toThrow(expect.objectContaining({ offset: 514 }));
});

test.each(["[", "]", "}"])("rejects endless %j after a value at the first occurrence", (piece) => {
  const error = expect.objectContaining({ offset: 2, message: "unexpected brackets or commas" });
  expect(() => checkYamlLimits(`[]${piece.repeat(3_000_000)}`)).toThrow(error);
});

const keys = (count: number) => Array.from({ length: count }, (_, index) => `k${index}: v`);

test.each([
  ["larger than 3 MiB", "a".repeat(4 * 1024 * 1024)],
  ["1,000 aliases", `[&a 1, ${"*a, ".repeat(1001)}]`],
  ["250,000 words", "- a\n".repeat(100_000)],
  ["250,000 words", `a: |\n${" b\n".repeat(300_000)}`],
  ["5,000 keys", keys(5100).join("\n")],
  ["5,000 keys", `{${keys(5100).join(", ")}}`],
])("rejects a file with the message %j", (message, text) => {
  expect(() => checkYamlLimits(text)).toThrow(message);
});

test("accepts 5,000 keys, and a longer list", () => {
  expect(() => checkYamlLimits(`${keys(5000).join("\n")}\n---\n[${"a, ".repeat(6000)}]`)).not.toThrow();
});
