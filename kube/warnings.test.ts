import { expect, test } from "vitest";
import { warningsIn } from "./warnings.ts";

test.each([
  ["none", undefined, []],
  ["one", '299 - "unknown field \\"spec.x\\""', ['unknown field "spec.x"']],
  ["several, with commas and dates", '299 - "a, b" "Tue, 22 Dec 2026 10:00:00 GMT", 299 k8s "c"', ["a, b", "c"]],
  ["several headers", ['299 - "a"', '299 - "b"'], ["a", "b"]],
  ["a warning from a cache", '110 proxy "Response is Stale"', []],
  ["something else", "soon", []],
])("parses warning messages: %s", (_, header, texts) => {
  expect(warningsIn(header)).toEqual(texts);
});
