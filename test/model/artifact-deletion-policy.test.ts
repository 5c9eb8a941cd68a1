/** Tests the policy for the deletion of artifacts, evaluated as an API server would. */
import { expect, test } from "vitest";
import { annotations } from "#api/labels.ts";
import { denials } from "./evaluate-policy.ts";

const completionTime = "2030-01-01T00:00:00.000000Z";
const finished = { metadata: { name: "a" }, status: { completionTime } };
const marked = (value: string) => ({ metadata: { name: "a", annotations: { [annotations.artifactsDeleted]: value } } });
const step = { ...finished, metadata: { ownerReferences: [{ kind: "WorkflowRun", controller: true }] } };

test.each<[string, object, object, boolean, string?]>([
  ["a user who may delete a finished run can mark it", finished, marked(completionTime), true],
  ["any user can make other changes", marked(completionTime), marked(completionTime), false],
  ["other users cannot mark it", finished, marked(completionTime), false, "requires permission to delete"],
  ["an unfinished run cannot be marked", { metadata: {} }, marked(completionTime), true, "of a finished run"],
  ["the mark cannot cover later attempts", finished, marked("2099-01-01T00:00:00Z"), true, "must be the status"],
  ["the mark cannot be removed", { ...finished, ...marked(completionTime) }, finished, true, "cannot be removed"],
  ["a step cannot be marked", step, marked(completionTime), true, "part of a WorkflowRun"],
])("%s", (_, oldObject, object, isAuthorized, message) => {
  const write = { operation: "UPDATE", resource: "workflowruns", oldObject, object, isAuthorized } as const;
  expect(denials("artifact-deletion", write)).toEqual(message ? [expect.stringContaining(message)] : []);
});

test.each([
  ["batches", annotations.retentionSeconds],
  ["batches", annotations.runAttempt],
  ["runs", annotations.runAttempt],
] as const)("only a user who may delete %s can change their annotation %s", (resource, key) => {
  const object = { metadata: { ...step.metadata, annotations: { [key]: "1" } } };
  const deniedFor = (isAuthorized: boolean) =>
    denials("artifact-deletion", { operation: "UPDATE", resource, oldObject: step, object, isAuthorized });
  expect(deniedFor(false)).toEqual([expect.stringContaining("requires permission to delete")]);
  expect(deniedFor(true)).toEqual([]);
});
