import { expect, test } from "vitest";
import { labels } from "../labels.ts";
import type { KubeObject } from "../meta.ts";
import { adviceFor } from "./reason-advice.ts";

const objectOf = (kind: string, metadata: object = {}) =>
  ({ kind, metadata: { name: "a", ...metadata } }) as KubeObject;

test("only a known reason has advice", () => {
  expect(adviceFor("NoReadyPods")).toMatch(/^Check the Runtime's Pods/);
  expect(adviceFor("toString")).toBeUndefined();
  expect(adviceFor(undefined)).toBeUndefined();
});

test("every command for the object's kind names the object", () => {
  expect(adviceFor("FailedIndexes", objectOf("Batch"))).toMatch(/batch results a --failed.*batch retry a\./);
  expect(adviceFor("JobFailed", objectOf("WorkflowRun"))).toContain("krt workflow get a.");
  expect(adviceFor("JobFailed", objectOf("WorkflowAction"))).toContain("krt workflow get NAME.");
});

test("the Batch of a job is retried through its WorkflowRun", () => {
  const batch = objectOf("Batch", { labels: { [labels.workflowRun]: "ci" } });
  expect(adviceFor("FailedIndexes", batch)).toMatch(/batch results a --failed.*workflow retry ci --failed-items\./);
});
