/** Tests the ownership policies, evaluated as an API server would. */
import { expect, test } from "vitest";
import { denials, type Write } from "./evaluate-policy.ts";

const owner = (kind: string, uid = "1", isController = true) => ({
  apiVersion: kind === "ReplicaSet" ? "apps/v1" : "kruntimes.io/v1alpha1",
  kind,
  name: "bash",
  uid,
  controller: isController,
});
const owned = (by: object | undefined, rest: object = {}, name = "runtime-bash") => ({
  metadata: { name, namespace: "n", ...(by && { ownerReferences: [by] }) },
  ...rest,
});

const ofWorkflow = owned(owner("WorkflowRun"));
const notOwnerMessage = [expect.stringMatching(/^ann may not set a WorkflowRun as the controller/)];

const children: Record<string, { write: Omit<Write, "resource">; denied: unknown[] }> = {
  "a Run in the place of a step": { write: { username: "ann", object: ofWorkflow }, denied: notOwnerMessage },
  "a Run that is given to a WorkflowRun later": {
    write: { username: "ann", operation: "UPDATE", object: ofWorkflow, oldObject: owned(undefined) },
    denied: notOwnerMessage,
  },
  "a step that is given to another WorkflowRun": {
    write: { username: "ann", operation: "UPDATE", object: owned(owner("WorkflowRun", "2")), oldObject: ofWorkflow },
    denied: notOwnerMessage,
  },
  "a step that gets a label": {
    write: { username: "ann", operation: "UPDATE", object: ofWorkflow, oldObject: ofWorkflow },
    denied: [],
  },
  "a Run that is deleted with a WorkflowRun, which does not control it": {
    write: { username: "ann", object: owned(owner("WorkflowRun", "1", false)) },
    denied: [],
  },
  "a Run without an owner": { write: { username: "ann", object: owned(undefined) }, denied: [] },
  "a step by the controller": { write: { object: ofWorkflow }, denied: [] },
};

test.each(Object.entries(children))(
  "who may create objects that a WorkflowRun controls: %s",
  (_, { write, denied }) => {
    expect(denials("workflowruns-children", { ...write, resource: "runs" })).toEqual(denied);
  },
);

const runtime = owner("Runtime");
const template = (serviceAccountName: string) => ({
  spec: { template: { metadata: { labels: { "kruntimes.io/runtime": "bash" } }, spec: { serviceAccountName } } },
});
const pool = owned(runtime, template("runtime-bash"), "bash-1");
const binding = (name: string) => ({ subjects: [{ kind: "ServiceAccount", name, namespace: "n" }] });

const role = { apiVersion: "rbac.authorization.k8s.io/v1", kind: "ClusterRole", name: "agent", uid: "9" };
const held = (ownerReferences: readonly object[], name = "runtime-bash") => ({
  metadata: { name, namespace: "n", labels: { "kruntimes.io/runtime": "bash" }, ownerReferences },
});
const removal = (resource: string, oldObject: object): Write => ({ resource, operation: "DELETE", oldObject });

const restored = (name: string, ownerReferences: readonly object[] = []) => {
  const { metadata } = held(ownerReferences, name);
  return { metadata: { ...metadata, labels: { ...metadata.labels, "app.kubernetes.io/managed-by": "kruntimes" } } };
};

const ofRuntimes: Record<string, { write: Write; denied: boolean }> = {
  "the adoption of a restored ServiceAccount": {
    write: {
      resource: "serviceaccounts",
      operation: "UPDATE",
      object: held([runtime]),
      oldObject: restored("runtime-bash"),
    },
    denied: false,
  },
  "the adoption of a restored ReplicaSet": {
    write: { resource: "replicasets", operation: "UPDATE", object: pool, oldObject: restored("runtime-bash-1") },
    denied: true,
  },
  "the removal of a restored ReplicaSet": { write: removal("replicasets", restored("runtime-bash-1")), denied: false },
  "the removal of a labeled ReplicaSet with another name": {
    write: removal("replicasets", restored("web")),
    denied: true,
  },
  "the removal of a labeled ReplicaSet with another owner": {
    write: removal("replicasets", restored("runtime-bash-1", [owner("Deployment")])),
    denied: true,
  },
  "the ReplicaSet of a Runtime": { write: { resource: "replicasets", object: pool }, denied: false },
  "its removal": { write: { resource: "replicasets", operation: "DELETE", oldObject: pool }, denied: false },
  "a ReplicaSet of a Deployment": {
    write: { resource: "replicasets", operation: "DELETE", oldObject: owned({ ...runtime, apiVersion: "apps/v1" }) },
    denied: true,
  },
  "a ReplicaSet that it takes over": {
    write: { resource: "replicasets", operation: "UPDATE", object: pool, oldObject: owned(undefined) },
    denied: true,
  },
  "Pods with another identity": {
    write: { resource: "replicasets", object: owned(runtime, template("default"), "bash-1") },
    denied: true,
  },
  "a ServiceAccount of a Runtime": { write: { resource: "serviceaccounts", object: owned(runtime) }, denied: false },
  "another ServiceAccount": {
    write: { resource: "serviceaccounts", object: owned(runtime, {}, "default") },
    denied: true,
  },
  "the binding of an agent": {
    write: { resource: "rolebindings", object: owned(runtime, binding("runtime-bash")) },
    denied: false,
  },
  "a binding with another owner": {
    write: { resource: "rolebindings", object: owned(runtime, binding("default")) },
    denied: true,
  },
  "the removal of a binding of people": {
    write: { resource: "rolebindings", operation: "DELETE", oldObject: owned(undefined) },
    denied: true,
  },
  "the removal of a ServiceAccount that is left over": {
    write: removal("serviceaccounts", held([role])),
    denied: false,
  },
  "the removal of a binding that is left over": { write: removal("rolebindings", held([role])), denied: false },
  "the removal of a NetworkPolicy that is left over": {
    write: removal("networkpolicies", held([role])),
    denied: false,
  },
  "the removal of a ServiceAccount without an owner": { write: removal("serviceaccounts", held([])), denied: true },
  "the removal of a NetworkPolicy without an owner": {
    write: removal("networkpolicies", owned(undefined)),
    denied: true,
  },
  "the removal of another ServiceAccount of a role": {
    write: removal("serviceaccounts", held([role], "ci")),
    denied: true,
  },
  "the removal of a ReplicaSet of a role": { write: removal("replicasets", held([role])), denied: true },
  "a ServiceAccount that is left over, for the next Runtime of the name": {
    write: { resource: "serviceaccounts", operation: "UPDATE", object: held([runtime, role]), oldObject: held([role]) },
    denied: false,
  },
  "a change of one that is left over, for nobody": {
    write: { resource: "serviceaccounts", operation: "UPDATE", object: held([role]), oldObject: held([role]) },
    denied: true,
  },
  "a PodDisruptionBudget for the Pods of the Runtime": {
    write: {
      resource: "poddisruptionbudgets",
      object: owned(runtime, { spec: { selector: { matchLabels: { "kruntimes.io/runtime": "bash" } } } }),
    },
    denied: false,
  },
  "a PodDisruptionBudget for all Pods": {
    write: { resource: "poddisruptionbudgets", object: owned(runtime, { spec: { selector: {} } }) },
    denied: true,
  },
  "a NetworkPolicy for all Pods": {
    write: { resource: "networkpolicies", object: owned(runtime, { spec: { podSelector: {} } }) },
    denied: true,
  },
};

test.each(Object.entries(ofRuntimes))("what the controller may write: %s", (_, { write, denied }) => {
  expect(denials("controller-objects", write).length > 0).toBe(denied);
  expect(denials("controller-objects", { ...write, username: "ann" })).toEqual([]);
});

const pod = (annotations: object, labels: object = { "kruntimes.io/runtime": "bash" }, image = "a") => ({
  metadata: { labels, annotations },
  spec: { containers: [{ name: "runtime", image }] },
});
const draining = { "kruntimes.io/draining": "now", note: "a" };

const marks: Record<string, { object: object; oldObject: object; denied: boolean }> = {
  "a mark on a Pod of a pool": { object: pod(draining), oldObject: pod({ note: "a" }), denied: false },
  "its removal": { object: pod({ note: "a" }), oldObject: pod(draining), denied: false },
  "the label that allows eviction": {
    object: pod({}, { "kruntimes.io/runtime": "bash", "kruntimes.io/evictable": "true" }),
    oldObject: pod({}),
    denied: false,
  },
  "another label": {
    object: pod({}, { "kruntimes.io/runtime": "bash", app: "db" }),
    oldObject: pod({}),
    denied: true,
  },
  "the loss of another label": { object: pod({}, {}), oldObject: pod({}), denied: true },
  "another annotation": { object: pod({ note: "b" }), oldObject: pod({ note: "a" }), denied: true },
  "the loss of another annotation": { object: pod({}), oldObject: pod({ note: "a" }), denied: true },
  "another image": { object: pod({}, undefined, "b"), oldObject: pod({}), denied: true },
  "a Pod with another owner": { object: pod(draining, {}), oldObject: pod({ note: "a" }, {}), denied: true },
};

test.each(Object.entries(marks))("what the controller may change in Pods: %s", (_, { denied, ...objects }) => {
  expect(denials("controller-pods", { resource: "pods", operation: "UPDATE", ...objects }).length > 0).toBe(denied);
});

test("an agent writes the Lease of its Runtime and no other", () => {
  const username = "system:serviceaccount:n:runtime-bash";
  const write = (name: string) =>
    denials("leases-agents", { resource: "leases", username, object: { metadata: { name } } });
  expect(write("runtime-bash-sweep")).toEqual([]);
  expect(write("own-pod")).toEqual([]);
  expect(write("leader")).toEqual([
    "an agent may only write the Lease of its Runtime and the Lease of its Pod, not leader",
  ]);
});

const annotated = (annotations?: object) => ({
  metadata: { name: "bash" },
  spec: annotations === undefined ? {} : { serviceAccount: { annotations } },
});
const changed = (from: object | undefined, to: object | undefined) =>
  ({ operation: "UPDATE", oldObject: annotated(from), object: annotated(to) }) as const;

test.each([
  ["creating a Runtime with an annotation", { object: annotated({ role: "a" }) }, true],
  ["adding an annotation", changed(undefined, { role: "a" }), true],
  ["changing an annotation", changed({ role: "a" }, { role: "b" }), true],
  ["creating a Runtime without annotations", { object: annotated() }, false],
  ["keeping the annotations", changed({ role: "a" }, { role: "a" }), false],
  ["removing an annotation", changed({ role: "a", note: "b" }, { role: "a" }), false],
])("setting annotations of a ServiceAccount requires permission to patch it: %s", (_, change, needsPermission) => {
  const write = { ...change, resource: "runtimes", username: "ann" };
  expect(denials("runtimes-service-account", write)).toEqual(
    needsPermission ? [expect.stringContaining("requires the verb patch on ServiceAccount runtime-bash")] : [],
  );
  expect(denials("runtimes-service-account", { ...write, isAuthorized: true })).toEqual([]);
});
