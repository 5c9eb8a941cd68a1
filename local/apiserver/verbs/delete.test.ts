import { expect, test } from "vitest";
import { type Pod, pods } from "#kube/builtin.ts";
import { rejectionOf, type Setup, setup, take, type Widget, widget, widgets } from "../testing/setup.ts";

const ref = { name: "a", namespace: "default" };
const path = "/apis/example.com/v1/namespaces/default/widgets/a";
const podPath = "/api/v1/namespaces/default/pods/p";

async function withWidget(metadata: Partial<Widget["metadata"]> = {}) {
  const fixture = setup();
  const api = fixture.client.of(widgets);
  return { ...fixture, api, object: await api.create(widget("a", {}, metadata)) };
}

test("deleting returns a Status that names the deleted object", async () => {
  const { server, object } = await withWidget();
  expect(await server.handle({ method: "DELETE", path })).toEqual({
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Success",
    details: { name: "a", group: "example.com", kind: "widgets", uid: object.metadata.uid },
  });
});

test("a missing object cannot be deleted", async () => {
  const { api } = await withWidget();
  await api.delete(ref);
  expect((await rejectionOf(api.delete(ref))).code).toBe(404);
});

test("a finalizer keeps the object until it is removed", async () => {
  const { api, clock, server } = await withWidget({ finalizers: ["example.com/x", "example.com/y"] });
  clock.advance(10_000);
  const response = (await server.handle({ method: "DELETE", path })) as Widget;
  expect(response).toMatchObject({
    kind: "Widget",
    metadata: { deletionTimestamp: "2026-01-01T00:00:10Z", deletionGracePeriodSeconds: 0, generation: 2 },
  });
  await api.patch(ref, { metadata: { finalizers: ["example.com/y"] } });
  expect((await api.get(ref)).metadata.deletionTimestamp).toBe("2026-01-01T00:00:10Z");
  await api.patch(ref, { metadata: { finalizers: null } });
  expect((await rejectionOf(api.get(ref))).code).toBe(404);
});

test("deleting again changes nothing", async () => {
  const { api, clock } = await withWidget({ finalizers: ["example.com/x"] });
  await api.delete(ref);
  const first = await api.get(ref);
  clock.advance(60_000);
  await api.delete(ref);
  expect(await api.get(ref)).toEqual(first);
});

test("a terminating object accepts no new finalizers", async () => {
  const { api } = await withWidget({ finalizers: ["example.com/x"] });
  await api.delete(ref);
  const error = await rejectionOf(api.patch(ref, { metadata: { finalizers: ["example.com/x", "example.com/z"] } }));
  expect(error.message).toBe(
    'Widget.example.com "a" is invalid: metadata.finalizers: Forbidden: no new finalizers can be added if the object is being deleted, found new finalizers []string{"example.com/z"}',
  );
});

test("the last finalizer can be removed in a PUT that also changes other fields", async () => {
  const { api } = await withWidget({ finalizers: ["example.com/x"] });
  await api.delete(ref);
  const terminating = await api.get(ref);
  const deleted = await api.update({
    ...terminating,
    metadata: { ...terminating.metadata, finalizers: [] },
    spec: { size: 3 },
  });
  expect(deleted.spec).toEqual({ size: 3 });
  expect((await rejectionOf(api.get(ref))).code).toBe(404);
});

test("preconditions protect against deleting another object or another version", async () => {
  const { api, object } = await withWidget();
  const { uid, resourceVersion = "" } = object.metadata;
  const wrongUid = await rejectionOf(api.delete(ref, { preconditions: { uid: "other" } }));
  expect(wrongUid.status).toMatchObject({
    code: 409,
    reason: "Conflict",
    message: `Operation cannot be fulfilled on Widget.example.com "a": the UID in the precondition (other) does not match the UID in record (${uid}). The object might have been deleted and then recreated`,
  });
  const wrongVersion = await rejectionOf(api.delete(ref, { preconditions: { uid, resourceVersion: "1" } }));
  expect(wrongVersion.message).toContain(
    `the ResourceVersion in the precondition (1) does not match the ResourceVersion in record (${resourceVersion}). The object might have been modified`,
  );
  await api.delete(ref, { preconditions: { uid, resourceVersion } });
  expect((await rejectionOf(api.get(ref))).code).toBe(404);
});

test("a deletion has its own resource version", async () => {
  const { api, object } = await withWidget();
  const events = await api.watch({ namespace: "default", resourceVersion: object.metadata.resourceVersion });
  await api.delete(ref);
  const [event] = await take(events, 1);
  expect(event?.type).toBe("DELETED");
  expect(Number(event?.object.metadata.resourceVersion)).toBeGreaterThan(Number(object.metadata.resourceVersion));
});

const pod = (spec: Partial<Pod["spec"]> = {}): Pod => ({
  metadata: { uid: "uid", name: "p", namespace: "default" },
  spec: { containers: [{ name: "c", image: "i" }], ...spec },
});

async function onNode({ client, server }: Setup, spec: Partial<Pod["spec"]> = {}): Promise<void> {
  await client.of(pods).create(pod(spec));
  await server.handle({ method: "POST", path: `${podPath}/binding`, body: { target: { name: "n" } } });
}

test("a Pod without a node is removed immediately", async () => {
  const { client } = setup();
  await client.of(pods).create(pod());
  await client.of(pods).delete({ name: "p", namespace: "default" });
  expect((await client.of(pods).list({ namespace: "default" })).items).toEqual([]);
});

test("a Pod on a node gets its grace period and stays until it is deleted with none", async () => {
  const fixture = setup();
  const api = fixture.client.of(pods);
  await onNode(fixture, { terminationGracePeriodSeconds: 45 });
  await api.delete({ name: "p", namespace: "default" });
  const terminating = await api.get({ name: "p", namespace: "default" });
  expect(terminating.metadata).toMatchObject({
    deletionTimestamp: "2026-01-01T00:00:45Z",
    deletionGracePeriodSeconds: 45,
  });
  const response = await fixture.server.handle({ method: "DELETE", path: podPath, body: { gracePeriodSeconds: 0 } });
  expect(response).toMatchObject({ kind: "Pod", metadata: { name: "p" } });
  expect((await rejectionOf(api.get({ name: "p", namespace: "default" }))).code).toBe(404);
});

test("a Pod's grace period defaults to 30 s, can be set, and can only be shortened later", async () => {
  const fixture = setup();
  const api = fixture.client.of(pods);
  const at = { name: "p", namespace: "default" };
  await onNode(fixture);
  await api.delete(at);
  expect((await api.get(at)).metadata.deletionTimestamp).toBe("2026-01-01T00:00:30Z");
  fixture.clock.advance(2000);
  await api.delete(at, { gracePeriodSeconds: 60 });
  await api.delete(at);
  expect((await api.get(at)).metadata.deletionTimestamp).toBe("2026-01-01T00:00:30Z");
  await api.delete(at, { gracePeriodSeconds: 10 });
  expect((await api.get(at)).metadata).toMatchObject({
    deletionTimestamp: "2026-01-01T00:00:10Z",
    deletionGracePeriodSeconds: 10,
  });
});

test("a grace period that is shortened into the past ends after one more second", async () => {
  const fixture = setup();
  const api = fixture.client.of(pods);
  const at = { name: "p", namespace: "default" };
  await onNode(fixture);
  await api.delete(at);
  fixture.clock.advance(20_000);
  await api.delete(at, { gracePeriodSeconds: 10 });
  expect((await api.get(at)).metadata).toMatchObject({
    deletionTimestamp: "2026-01-01T00:00:20Z",
    deletionGracePeriodSeconds: 1,
  });
});

test("a negative period counts as one second", async () => {
  const fixture = setup();
  const at = { name: "p", namespace: "default" };
  await onNode(fixture);
  await fixture.client.of(pods).delete(at, { gracePeriodSeconds: -5 });
  expect((await fixture.client.of(pods).get(at)).metadata.deletionGracePeriodSeconds).toBe(1);
});

test.each(["Succeeded", "Failed"] as const)("a %s Pod gets no grace period", async (phase) => {
  const fixture = setup();
  const api = fixture.client.of(pods);
  await onNode(fixture);
  await api.patch({ name: "p", namespace: "default" }, { status: { phase } }, { subresource: "status" });
  await api.delete({ name: "p", namespace: "default" });
  expect((await rejectionOf(api.get({ name: "p", namespace: "default" }))).code).toBe(404);
});

test("a Pod with a finalizer survives even a deletion without a grace period", async () => {
  const fixture = setup();
  const api = fixture.client.of(pods);
  const at = { name: "p", namespace: "default" };
  await onNode(fixture);
  await api.patch(at, { metadata: { finalizers: ["example.com/x"] } });
  await api.delete(at, { gracePeriodSeconds: 0 });
  expect((await api.get(at)).metadata.deletionGracePeriodSeconds).toBe(0);
  await api.patch(at, { metadata: { finalizers: null } });
  expect((await rejectionOf(api.get(at))).code).toBe(404);
});

test("removing a finalizer during the grace period does not remove the Pod", async () => {
  const fixture = setup();
  const api = fixture.client.of(pods);
  const at = { name: "p", namespace: "default" };
  await onNode(fixture);
  await api.patch(at, { metadata: { finalizers: ["example.com/x"] } });
  await api.delete(at);
  await api.patch(at, { metadata: { finalizers: null } });
  expect((await api.get(at)).metadata.deletionGracePeriodSeconds).toBe(30);
});

test("a collection is deleted by selector, each object by its own rules", async () => {
  const { client, server } = setup();
  const api = client.of(widgets);
  await api.create(widget("a", { color: "red" }));
  await api.create(widget("b", { color: "red" }, { finalizers: ["example.com/x"] }));
  await api.create(widget("c", { color: "blue" }));
  const response = await server.handle({
    method: "DELETE",
    path: "/apis/example.com/v1/namespaces/default/widgets",
    query: { fieldSelector: "spec.color=red" },
  });
  expect(response).toMatchObject({
    kind: "WidgetList",
    items: [{ metadata: { name: "a" } }, { metadata: { name: "b" } }],
  });
  const left = (await api.list({ namespace: "default" })).items;
  expect(left.map(({ metadata }) => [metadata.name, metadata.deletionTimestamp !== undefined])).toEqual([
    ["b", true],
    ["c", false],
  ]);
});

test.each([
  [{ gracePeriodSeconds: "x" }, 400, "gracePeriodSeconds"],
  [
    { propagationPolicy: "Sideways" },
    422,
    'DeleteOptions.meta.k8s.io "" is invalid: propagationPolicy: Unsupported value: "Sideways": supported values: "Foreground", "Background", "Orphan", "nil"',
  ],
  ["x", 400, "DeleteOptions"],
])("rejects invalid options: %j", async (body, code, message) => {
  const { server } = await withWidget();
  const error = await rejectionOf(server.handle({ method: "DELETE", path, body }));
  expect(error.code).toBe(code);
  expect(error.message).toContain(message);
});

test("options can be passed in the query", async () => {
  const fixture = setup();
  await onNode(fixture);
  await fixture.server.handle({ method: "DELETE", path: podPath, query: { gracePeriodSeconds: "0" } });
  expect((await fixture.client.of(pods).list({ namespace: "default" })).items).toEqual([]);
});

test("a dry run deletes nothing", async () => {
  const { server, api, object } = await withWidget();
  await server.handle({ method: "DELETE", path, query: { dryRun: "All" } });
  await server.handle({ method: "DELETE", path, body: { dryRun: ["All"] } }); // as kubectl sends it
  expect(await api.get(ref)).toEqual(object);
});

test("a dry run of a collection deletion deletes nothing, and lists the affected objects", async () => {
  const { client, server } = setup();
  const created = [await client.of(widgets).create(widget("a")), await client.of(widgets).create(widget("b"))];
  const collection = { method: "DELETE" as const, path: "/apis/example.com/v1/namespaces/default/widgets" };
  const response = await server.handle({ ...collection, query: { dryRun: "All" } });
  expect(response).toMatchObject({ items: [{ metadata: { name: "a" } }, { metadata: { name: "b" } }] });
  await server.handle({ ...collection, body: { dryRun: ["All"] } });
  expect((await client.of(widgets).list({ namespace: "default" })).items).toEqual(created);
});

test("supports the deprecated option for dependents, and reports if the object still exists", async () => {
  const { server, api } = await withWidget();
  await api.patch(ref, { metadata: { finalizers: ["example.com/held"] } });
  const remove = (body: object) => server.execute({ method: "DELETE", path, body });
  expect((await remove({ orphanDependents: false })).code).toBe(202);
  expect((await remove({ propagationPolicy: "Background" })).code).toBe(200);
  expect((await remove({ orphanDependents: true })).body).toMatchObject({
    metadata: { finalizers: ["example.com/held", "orphan"] },
  });
});
