import { expect, test } from "vitest";
import { checkObjectCalls } from "./object-calls.ts";

test.each([
  ["Object(error).code;", [1]],
  ["const a = {\n...Object(b) };", [2]],
  ["Object(Object(a).b);", [1, 1]],
  ["new Object(a);", [1]],
  ["Type.Object({}); isObject(a); Object.keys(a);", []],
  ['"Object(1)"; // Object(2)', []],
])("%j is reported on the lines %j", (text, lines) => {
  expect(checkObjectCalls("a.test.ts", text).map(({ line }) => line)).toEqual(lines);
});
