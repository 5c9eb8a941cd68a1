import { expect, test } from "vitest";
import { readBody } from "./body.ts";

const rejected: Record<string, { type: string; body: string; expectedMessage: RegExp }> = {
  "a number beyond every double": {
    type: "application/json",
    body: '{"a": [1, 1e999]}',
    expectedMessage: /number Infinity is out of range/,
  },
  "a long one": {
    type: "application/json",
    body: `-${"9".repeat(400)}`,
    expectedMessage: /number -Infinity is out of range/,
  },
  "deeply nested YAML": {
    type: "application/yaml",
    body: "- ".repeat(20_000),
    expectedMessage: /not valid YAML: .*nested too deeply/,
  },
  "deeply nested lists": {
    type: "application/yaml",
    body: "[".repeat(20_000),
    expectedMessage: /not valid YAML: .*nested too deeply/,
  },
  "deeply nested JSON": {
    type: "application/json",
    body: `{"a": "\\"]]", "b": ${"[".repeat(5000)}${"]".repeat(5000)}}`,
    expectedMessage: /exceeded max depth/,
  },
  "a key that is a list": {
    type: "application/yaml",
    body: "? ".repeat(400),
    expectedMessage: /not valid YAML: .*keys must be strings/,
  },
  "a YAML infinity": {
    type: "application/yaml",
    body: "a: -.inf",
    expectedMessage: /not valid YAML: the number -Infinity/,
  },
  "a YAML NaN": {
    type: "application/yaml",
    body: "a: {b: .NaN}",
    expectedMessage: /not valid YAML: the number NaN/,
  },
};

test.each(Object.entries(rejected))(
  "rejects %s instead of storing it as null",
  async (_, { type, body, expectedMessage }) => {
    const error = expect.objectContaining({ code: 400, message: expect.stringMatching(expectedMessage) });
    await expect(readBody("POST", Buffer.from(body), type)).rejects.toThrow(error);
  },
);

test("a string that only looks like such a number stays a string", async () => {
  const value = { a: "1e999 .inf", b: null };
  expect((await readBody("POST", Buffer.from(JSON.stringify(value)), "application/json")).value).toEqual(value);
});

test("finds such a number beside a YAML alias that refers to its own anchor", async () => {
  const body = Buffer.from("a: &a [[.inf], *a]");
  await expect(readBody("POST", body, "application/yaml")).rejects.toThrow(/number Infinity is out of range/);
});
