import { expect, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { childWorkflowRun } from "./workflow-run.ts";

const owner: WorkflowRun = { metadata: { name: "ci", namespace: "default", uid: "1" }, spec: {} };
const buildChild = (inputs: Record<string, string>, more = {}) =>
  childWorkflowRun({ owner, job: "call", jobAttempt: 1, workflow: "inner", inputs, ...more });

test("a child WorkflowRun has the values that its job passes, and no inputs if there are none", () => {
  expect(buildChild({ a: "1" }).spec).toEqual({ workflowRef: { name: "inner" }, inputs: { a: "1" } });
  expect(buildChild({}).spec).toEqual({ workflowRef: { name: "inner" } });
});

test("the name is deterministic, and changes if it is taken", () => {
  const { name } = buildChild({}).metadata;
  expect(buildChild({ a: "1" }).metadata.name).toBe(name);
  expect(buildChild({}, { collision: 1 }).metadata.name).not.toBe(name);
  expect(buildChild({}, { jobAttempt: 2 }).metadata.name).not.toBe(name);
});

test("a called Workflow keeps the submitter and the share group of the outermost WorkflowRun", () => {
  const annotations = { "kruntimes.io/submitter": "alice", note: "not copied" };
  const child = buildChild({}, { owner: { ...owner, metadata: { ...owner.metadata, annotations } } });
  const grandchild = buildChild({}, { owner: { ...child, metadata: { ...child.metadata, uid: "2" } } });
  for (const { metadata } of [child, grandchild]) {
    expect(metadata.annotations).toEqual({
      "kruntimes.io/submitter": "alice",
      "kruntimes.io/share-group": "1",
      "kruntimes.io/run-attempt": "1",
    });
  }
});
