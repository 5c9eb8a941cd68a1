import { expect, test } from "vitest";
import { annotations } from "../labels.ts";
import { keepUntil } from "./keep-until.ts";

test("the annotation keeps a run for at most 30 days", () => {
  const created = { name: "a", uid: "u", resourceVersion: "1", creationTimestamp: "2026-01-01T00:00:00Z" };
  const metadata = { ...created, annotations: { [annotations.keepUntil]: "2999-01-01T00:00:00Z" } };
  expect(keepUntil({ apiVersion: "v1", kind: "WorkflowRun", metadata })).toBe(Date.parse("2026-01-31"));
});
