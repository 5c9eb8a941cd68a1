import { expect, test } from "vitest";
import { classKey } from "./run-class.ts";
import { makeWorkload, requires } from "./testing/builders.ts";

const key = (labels: Record<string, string>, spec = {}, withLabels = false) =>
  classKey(makeWorkload("a", { labels, spec }), withLabels);

test("Runs with the same requests share a class, regardless of their labels", () => {
  expect(key({ app: "x" })).toBe(key({ app: "y" }));
  expect(key({ app: "x" }, { priority: 1 })).toBe(key({ app: "x" }));
});

test.each([
  ["with others", requires({ app: "x" })],
  ["apart from others", requires(undefined, { app: "x" })],
  ["with some and apart from others", requires({ app: "x" }, { app: "y" })],
])("labels matter for Runs that want to be %s", (_, spec) => {
  expect(key({ app: "x" }, spec)).not.toBe(key({ app: "y" }, spec));
  expect(key({ app: "x" }, spec)).not.toBe(key({ app: "x" }));
});

test("labels matter if active Runs repel others by label", () => {
  expect(key({ app: "x" }, {}, true)).not.toBe(key({ app: "y" }, {}, true));
});
