import fc from "fast-check";
import { expect, test } from "vitest";
import { elementLines, isBrokenJsonArray, isJsonArray, itemLines } from "./item-text.ts";

test.each(["a\nb", "a\r\nb\r\n", "a\rb\r", "a\r\r\nb\n", "\n \na\n\t\n\nb\n ", "\uFEFFa\r\n\uFEFFb\r\n"])(
  "%j has the items a and b",
  (text) => expect(itemLines(text)).toBe("a\nb\n"),
);

test("spaces and Unicode separators are part of an item", () => {
  expect(itemLines(" a \nb\u2028\u2028c")).toBe(" a \nb\u2028\u2028c\n");
});

test("a JSON array has one item for each element, however it is indented", () => {
  fc.assert(
    fc.property(fc.array(fc.jsonValue()), fc.nat(2), (values, indent) => {
      const lines = values.map((value) => `${JSON.stringify(value)}\n`).join("");
      expect(elementLines(`${JSON.stringify(values, undefined, indent)}\r\n`)).toBe(lines);
    }),
  );
});

test("the numbers in a JSON array are not rounded", () => {
  expect(elementLines("[9007199254740993, 3.10, 1e999]")).toBe("9007199254740993\n3.10\n1e999\n");
});

test.each(["['a', 'b']", '["a",]', "[\n1,\n2"])("%j is a broken JSON array", (text) => {
  expect(isBrokenJsonArray(text)).toBe(true);
});

test.each(["[::1]:80", "[id].tsx", '["a"]\n["b"]'])("%j is a list of lines", (text) => {
  expect(isJsonArray(text) || isBrokenJsonArray(text)).toBe(false);
});
