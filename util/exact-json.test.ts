import fc from "fast-check";
import { expect, test } from "vitest";
import { decodeJson, encodeJson } from "./exact-json.ts";

test("JSON keeps its text, with integers of any size", () => {
  const integers = fc.oneof(fc.bigInt(), fc.bigInt(-(2n ** 55n), 2n ** 55n), fc.constant(10n ** 400n));
  fc.assert(
    fc.property(fc.json(), integers, (json, integer) => {
      const text = `[${json},{"__proto__":${integer},"\\" ${integer}":" ${integer}"}]`;
      expect(encodeJson(decodeJson(text))).toBe(text);
    }),
  );
});

test.each([1234567890123456800n, 2n ** 53n, -(10n ** 20n), 2 ** 53 - 1, 2 ** 53, -1e20])("%s keeps its type", (id) => {
  expect(decodeJson(encodeJson({ id }))).toEqual({ id });
});

test("a number stays a number", () => {
  fc.assert(
    fc.property(
      fc.double({ noNaN: true, noDefaultInfinity: true }),
      (number) => decodeJson(encodeJson(number)) === number,
    ),
  );
});

test("a number that would become Infinity is rejected", () => {
  expect(() => decodeJson('{"a": -1.5e999}')).toThrow("too large");
  expect(decodeJson('" 1e999"')).toBe(" 1e999");
});
