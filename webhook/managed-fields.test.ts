import { expect, test } from "vitest";
import { mutatingHandlers } from "./mutate.ts";
import { lookups } from "./testing/objects.ts";

const trim = mutatingHandlers({ controller: "controller", lookups: lookups({}) }).trim;

const written = { manager: "kubectl-create", operation: "Update" };
const applied = { manager: "kubectl", operation: "Apply" };

async function send(metadata: unknown, { group = "kruntimes.io", kind = "Run", operation = "CREATE" } = {}) {
  const object = { metadata };
  const request = { uid: "u", kind: { group, kind }, operation, object, oldObject: object };
  const { status, body } = await trim({
    body: JSON.stringify({ apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview", request }),
  });
  expect(status).toBe(200);
  return JSON.parse(body).response;
}

test.each(["kruntimes.io", "bench.kruntimes.io"])(
  "a new Run in %s loses its managedFields and nothing else",
  async (group) => {
    const { patch, ...rest } = await send({ managedFields: [written] }, { group });
    expect(rest).toEqual({ uid: "u", allowed: true, patchType: "JSONPatch" });
    expect(JSON.parse(atob(patch))).toEqual([{ op: "remove", path: "/metadata/managedFields" }]);
  },
);

test.each(["WorkflowRun", "PersistentWorkspace"])("a new %s loses its managedFields", async (kind) => {
  const { patch } = await send({ managedFields: [written] }, { kind });
  expect(JSON.parse(atob(patch))).toEqual([{ op: "remove", path: "/metadata/managedFields" }]);
});

test.each([
  ["a Run of a server-side apply", { managedFields: [written, applied] }, {}],
  ["a Run without that record, whose removal would fail the creation", {}, {}],
  ["a Run without metadata", null, {}],
  ["a Run with something else in its place", { managedFields: [null] }, {}],
  ["a change of a Run", { managedFields: [written] }, { operation: "UPDATE" }],
  ["another kind", { managedFields: [written] }, { kind: "Runtime" }],
  ["a Run of another project", { managedFields: [written] }, { group: "notkruntimes.io" }],
])("%s is admitted unchanged", async (_, metadata, options) => {
  expect(await send(metadata, options)).toEqual({ uid: "u", allowed: true });
});

test("a body that is not a review gets an error", async () => {
  expect(await trim({ body: "{" })).toEqual({ status: 400, body: "the body is not valid JSON\n" });
});
