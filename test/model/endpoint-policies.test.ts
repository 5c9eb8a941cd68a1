import { expect, test } from "vitest";
import { denials, type Write } from "./evaluate-policy.ts";

type Case = [title: string, write: Omit<Write, "resource">, isAdmitted: boolean];

const ann = { username: "ann", pod: null };
const update = (oldObject: object, object: object) => ({ operation: "UPDATE" as const, oldObject, object });

const lease = (endpoint: string | undefined, holderIdentity = "own-uid", labels = {}) => ({
  metadata: { name: "own-pod", labels, ...(endpoint && { annotations: { "kruntimes.io/endpoint": endpoint } }) },
  spec: { holderIdentity },
});

test.each<Case>([
  ["the agent creates it", { object: lease("a") }, true],
  ["the agent replaces the Lease of an earlier Pod", update(lease("a", "earlier"), lease("b")), true],
  ["a user creates it", { ...ann, object: lease("a") }, false],
  ["a user changes the endpoint", { ...ann, ...update(lease("a"), lease("b")) }, false],
  ["a user adds an endpoint", { ...ann, ...update(lease(undefined), lease("b")) }, false],
  ["a user changes the holder", { ...ann, ...update(lease("a", "other"), lease("a")) }, false],
  ["another Pod creates it", { pod: { name: "other", uid: "own-uid" }, object: lease("a") }, false],
  ["an earlier Pod with the same name creates it", { pod: { name: "own-pod", uid: "old" }, object: lease("a") }, false],
  ["a user adds a label", { ...ann, ...update(lease("a"), lease("a", "own-uid", { a: "b" })) }, true],
  ["a user writes an ordinary Lease", { ...ann, object: lease(undefined) }, true],
  ["an administrator restores it", { ...ann, isAuthorized: true, object: lease("a") }, true],
])("only the agent of a Pod publishes an endpoint in its Lease: %s", (_, write, isAdmitted) => {
  expect(denials("leases-endpoints", { ...write, resource: "leases" })).toEqual(
    isAdmitted ? [] : [expect.stringContaining("only the agent of Pod own-pod")],
  );
});

const keys = (data?: object) => ({ metadata: { name: "k-gateway-keys" }, ...(data && { data }) });
const component = (name: string) => ({ username: `system:serviceaccount:kruntimes:k-${name}` });

test.each<Case>([
  ["the gateway adds its key", { ...component("gateway"), ...update(keys(), keys({ a: "1" })) }, true],
  ["another component adds a key", { ...component("run-extension-api"), ...update(keys(), keys({ a: "1" })) }, false],
  ["a user adds a key", { ...ann, ...update(keys({ a: "1" }), keys({ a: "1", b: "2" })) }, false],
  ["a user changes a key", { ...ann, ...update(keys({ a: "1" }), keys({ a: "2" })) }, false],
  ["a user creates the ConfigMap with a key", { ...ann, object: keys({ a: "1" }) }, false],
  ["Helm creates the empty ConfigMap", { ...ann, object: keys() }, true],
  ["an upgrade keeps the keys", { ...ann, ...update(keys({ a: "1" }), keys({ a: "1" })) }, true],
  ["a forced upgrade removes the keys", { ...ann, ...update(keys({ a: "1" }), keys()) }, true],
  ["a user writes in another namespace", { ...ann, namespace: "n", object: keys({ a: "1" }) }, true],
])("only a caller publishes its keys: %s", (_, write, isAdmitted) => {
  expect(denials("caller-keys", { namespace: "kruntimes", ...write, resource: "configmaps" })).toEqual(
    isAdmitted ? [] : [expect.stringContaining("only the component that owns ConfigMap k-gateway-keys")],
  );
});

const address = (data: object) => ({ metadata: { name: "kruntimes-gateway" }, data });
const published = address({ url: "a", "ca.crt": "pem" });

test.each<Case>([
  ["the installer creates it", { ...ann, isAuthorized: true, object: published }, true],
  ["the gateway publishes its CA", { ...component("gateway"), ...update(address({ url: "a" }), published) }, true],
  ["a user creates it", { ...ann, object: published }, false],
  ["a user changes the URL", { ...ann, ...update(published, address({ url: "b", "ca.crt": "pem" })) }, false],
  ["a user removes the CA", { ...ann, ...update(published, address({ url: "a" })) }, false],
  ["a user leaves the data unchanged", { ...ann, ...update(published, published) }, true],
])("only the installer and the gateway publish the gateway's address: %s", (_, write, isAdmitted) => {
  expect(denials("gateway-address", { namespace: "kube-public", ...write, resource: "configmaps" })).toEqual(
    isAdmitted ? [] : [expect.stringContaining("ann may not set the address or the CA")],
  );
});
