import { expect, test } from "vitest";
import { cut } from "#sdk/text.ts";
import { fittedTableLines, tableLines } from "./table.ts";
import { wrapLine } from "./wrap.ts";

test("a table aligns wide characters, emoji and combining marks", () => {
  const rows = ["日本語", "🚀", "e\u0301"].map((name) => [name, "x"]);
  expect(tableLines(["NAME", "AGE"], rows)).toEqual(["NAME     AGE", "日本語   x", "🚀       x", "e\u0301        x"]);
});

test("a table with wide characters is shortened to the terminal's width", () => {
  expect(fittedTableLines(["NAME", "REASON"], [["a", "語".repeat(10)]], 20)).toEqual([
    "NAME  REASON",
    "a     語語語語語語…",
  ]);
});

test("a line wraps by its width in columns", () => {
  expect(wrapLine("日本語 日本語", 10)).toEqual(["日本語", "  日本語"]);
});

test.each([
  ["日本語", 6, "日本語"],
  ["日本語", 5, "日本…"],
  ["日本語", 4, "日…"],
  ["𠮷𠮷𠮷", 4, "𠮷…"],
  ["👩‍💻👩‍💻", 3, "👩‍💻…"],
  ["привет world", 8, "привет …"],
  ["abc", 1, "…"],
  ["abc", 0, ""],
])("%s is cut to %i columns", (text, width, expected) => {
  expect(cut(text, width)).toBe(expected);
});
