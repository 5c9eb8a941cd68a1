import { expect, test } from "vitest";
import { review } from "#test/support/admission.ts";
import type { Review } from "./check.ts";
import { childMeta, controller, lookups } from "./testing/objects.ts";

const inputs = { data: { driver: "Filesystem", location: { filesystem: { path: "runs/other/artifacts/a" } } } };
const workflowRef = { name: "ci" };
const objects = {
  // Anyone can set an owner reference, so it must not exempt the run.
  WorkflowRun: { metadata: { ...childMeta("a"), uid: "a" }, spec: { workflowRef, inputs } },
  WorkflowAction: { metadata: { name: "a", uid: "a" }, spec: { workflowRef, action: "Retry", retry: { inputs } } },
};

test.each([
  ["WorkflowRun", "ann", ["workflowruns"], /forbidden.*spec.inputs.data requires permission to create runs/],
  ["WorkflowRun", "ann", ["workflowruns", "runs"], /admitted/],
  ["WorkflowRun", controller, [], /admitted/],
  ["WorkflowAction", "ann", ["workflowruns"], /forbidden.*spec.retry.inputs.data requires permission to create runs/],
  ["WorkflowAction", "ann", ["workflowruns", "runs"], /admitted/],
] as const)("a %s with an artifact from %s, who may create %j", async (kind, username, creatable, verdict) => {
  const found = lookups({
    workflowRun: async () => undefined,
    mayStart: async (_user, _namespace, resource) =>
      creatable.some((each) => each === resource) ? { allowed: true } : { allowed: false, why: "" },
  });
  const request: Review = {
    operation: "CREATE",
    kind,
    namespace: "n",
    object: objects[kind],
    requester: { username, groups: [] },
  };
  expect(JSON.stringify(await review(request, { lookups: found, controller }))).toMatch(verdict);
});
