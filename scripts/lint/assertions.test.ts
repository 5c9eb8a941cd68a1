import { expect, test } from "vitest";
import { checkAssertions } from "./assertions.ts";

test.each([
  ["{ a: /x/ }", [1]],
  ["[{ a: {\nb: [new RegExp(c)] } }]", [2]],
  ['{ a: b ? /x/ : "" }', [1]],
  ["{ a: expect.stringMatching(/x/) }", []],
  ['{ a: "/x/", b: /x/.test(c) }', []],
])("toMatchObject(%j) is reported on the lines %j", (expected, lines) => {
  const findings = checkAssertions("a.test.ts", `expect(value).resolves.toMatchObject(${expected});`);
  expect(findings.map(({ line }) => line)).toEqual(lines);
});
