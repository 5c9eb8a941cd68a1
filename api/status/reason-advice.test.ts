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

test("advice names only what the kind of work has", () => {
  const run = (spec: object) => ({ ...objectOf("Run"), spec });
  expect(adviceFor("AttemptLost", run({}))).toContain("retryPolicy");
  expect(adviceFor("AttemptLost", objectOf("WorkflowRun"))).toContain("job's `retry`");
  expect(adviceFor("AttemptLost", objectOf("Run", { ownerReferences: [{ controller: true }] }))).toBeUndefined();
  expect(adviceFor("Cancelled", objectOf("Batch"))).toContain("krt batch retry a");
  for (const reason of ["Cancelled", "PodDeleted", "Timeout"])
    expect(adviceFor(reason, run({ mode: { session: {} } }))).toBeUndefined();
});

test("advice is absent if it is about another cause, or only refers to the message", () => {
  expect(adviceFor("StartFailed", objectOf("Run"), "the working directory web does not exist")).toBeUndefined();
  expect(adviceFor("PodEvicted", objectOf("Run"), "the volume exceeds the limit")).toContain("Increase the limit");
  expect(adviceFor("GateStopped")).toBeUndefined();
});
