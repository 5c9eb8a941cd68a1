import { expect, test } from "vitest";
import { isUnchanged } from "./replacement.ts";

const before = {
  metadata: { name: "greet", uid: "uid", creationTimestamp: "2026-01-01T00:00:00Z", resourceVersion: "1" },
  spec: { steps: [{ run: "echo hello" }] },
  status: { observedGeneration: -1 },
};
const metadata = { ...before.metadata, resourceVersion: "2" };

test("an update that only stores the default status is not a change", () => {
  expect(isUnchanged(before, { ...before, metadata })).toBe(true);
});

test.each([
  ["spec", { ...before, metadata, spec: { steps: [] } }],
  ["label", { ...before, metadata: { ...metadata, labels: { team: "data" } } }],
])("a new %s is a change", (_, after) => {
  expect(isUnchanged(before, after)).toBe(false);
});
