import { expect, test } from "vitest";
import { JsonDepthError, maxJsonDepth, parseJson, propertiesOf } from "./json.ts";

test("parseJson limits the nesting of lists and objects together", () => {
  const deepest = `${'[{"a":'.repeat(maxJsonDepth / 2)}1${"}]".repeat(maxJsonDepth / 2)}`;
  expect(JSON.stringify(parseJson(deepest))).toBe(deepest);
  expect(() => parseJson(String.raw`["]\\",${deepest}]`)).toThrow(JsonDepthError);
});

test("parseJson counts neither siblings nor brackets in strings", () => {
  const value = [`"${"[".repeat(1000)}`, ...Array(1000).fill([])];
  expect(parseJson(JSON.stringify(value))).toEqual(value);
});

test("propertiesOf reads the own and inherited properties of an error", () => {
  const { code, name } = propertiesOf(Object.assign(new RangeError("too far"), { code: 7 }));
  expect({ code, name }).toEqual({ code: 7, name: "RangeError" });
});

test.each([undefined, null, 1, "text"])("propertiesOf(%j) has no properties", (value) => {
  expect(propertiesOf(value)).toEqual({});
});

test("parseJson finds the end of a string after any number of escaped backslashes and quotes", () => {
  const brackets = "[".repeat(maxJsonDepth + 1);
  for (const text of ["", "\\", "\\\\", '"', '\\"', '"\\', '\\\\""']) {
    expect(parseJson(JSON.stringify([text + brackets]))).toEqual([text + brackets]);
    expect(() => parseJson(`[${JSON.stringify(text)},${brackets}`)).toThrow(JsonDepthError);
  }

  expect(() => parseJson(`"${brackets}`)).toThrow(SyntaxError);
});
