import { expect, test } from "vitest";
import { PatternIndex } from "./pattern-index.ts";

const index = new PatternIndex(["secret", "secrets", "token"].map((text) => Buffer.from(text)));

test("finds every occurrence of every pattern, in order of their start", () => {
  const found: [number, number][] = [];
  index.find(Buffer.from("a secrets, token"), (start, end) => found.push([start, end]));
  expect(found).toEqual([
    [2, 8],
    [2, 9],
    [11, 16],
  ]);
});

test.each([
  ["nothing", 7],
  ["my tok", 3],
  ["my t", 3],
  ["a secret", 2],
  // A complete match does not extend past the end.
  ["my token", 8],
  ["secrets", 6],
])("a possible partial match in %j starts at %i", (text, at) => {
  expect(index.openFrom(Buffer.from(text))).toBe(at);
});
