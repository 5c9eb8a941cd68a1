/** Tests the policies for the replicas and revisions of Functions, evaluated as an API server would. */
import { expect, test } from "vitest";
import { denials, type Write } from "./evaluate-policy.ts";

const ownedBy = (kind: string, uid = "1", apiVersion = "kruntimes.io/v1alpha1") => ({
  metadata: {
    name: "a",
    namespace: "n",
    ownerReferences: [{ apiVersion, kind, name: "greet", uid, controller: true }],
  },
});
const replica = ownedBy("Function");
const plain = { metadata: { name: "a", namespace: "n" } };

test.each<[string, Omit<Write, "resource">, number]>([
  ["the controller can create a replica", { object: replica }, 0],
  ["a user can create a plain Run", { username: "ann", object: plain }, 0],
  ["a user can change a replica", { username: "ann", operation: "UPDATE", object: replica, oldObject: replica }, 0],
  ["a user cannot create a replica", { username: "ann", object: replica }, 1],
  [
    "a user cannot turn a Run into a replica",
    { username: "ann", operation: "UPDATE", object: replica, oldObject: plain },
    1,
  ],
  [
    "a user cannot move a replica to another Function",
    { username: "ann", operation: "UPDATE", object: ownedBy("Function", "2"), oldObject: replica },
    1,
  ],
])("%s", (_, write, count) => {
  expect(denials("functions-replicas", { ...write, resource: "runs" })).toHaveLength(count);
});

test("the controller can delete only the ControllerRevisions of Functions", () => {
  const deletion = (oldObject: object) =>
    denials("controller-revisions", { operation: "DELETE", resource: "controllerrevisions", oldObject });
  expect(deletion(replica)).toEqual([]);
  expect(deletion(ownedBy("StatefulSet", "1", "apps/v1"))).toHaveLength(1);
  expect(deletion(plain)).toHaveLength(1);
});
