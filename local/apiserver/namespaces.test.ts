import { expect, test } from "vitest";
import { configMaps, namespaces } from "#kube/builtin.ts";
import { rejectionOf, setup, widget, widgets } from "./testing/setup.ts";

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test("the standard namespaces exist from the start", async () => {
  const list = await setup().client.of(namespaces).list();
  expect(list.items.map(({ metadata, status }) => `${metadata.name} ${status?.phase}`)).toEqual([
    "default Active",
    "kube-public Active",
    "kube-system Active",
  ]);
});

test("a new namespace is active and carries its name as a label", async () => {
  const { client } = setup();
  const created = await client.of(namespaces).create({ metadata: { name: "space", labels: { a: "b" } } });
  expect(created).toMatchObject({
    metadata: { labels: { a: "b", "kubernetes.io/metadata.name": "space" } },
    spec: { finalizers: ["kubernetes"] },
    status: { phase: "Active" },
  });
  const drawn = await client.of(namespaces).create({ metadata: { name: "", generateName: "g-" } });
  expect(drawn.metadata.labels?.["kubernetes.io/metadata.name"]).toBe(drawn.metadata.name);
});

test("an empty namespace is removed soon after it is deleted", async () => {
  const { client } = setup();
  await client.of(namespaces).create({ metadata: { name: "space" } });
  await client.of(namespaces).delete({ name: "space" });
  await settled();
  expect((await rejectionOf(client.of(namespaces).get({ name: "space" }))).code).toBe(404);
});

test("deleting a namespace deletes its contents and waits for finalizers", async () => {
  const { client, server } = setup();
  const at = { namespace: "space" };
  await client.of(namespaces).create({ metadata: { name: "space" } });
  await client.of(configMaps).create({ metadata: { name: "c", ...at } });
  await client.of(widgets).create(widget("w", {}, { ...at, finalizers: ["example.com/x"] }));
  await client.of(widgets).create(widget("elsewhere"));
  const response = await server.handle({ method: "DELETE", path: "/api/v1/namespaces/space" });
  expect(response).toMatchObject({ kind: "Namespace", status: { phase: "Terminating" } });
  await settled();
  expect((await client.of(configMaps).list(at)).items).toEqual([]);
  expect((await client.of(namespaces).get({ name: "space" })).status?.phase).toBe("Terminating");

  await client.of(widgets).patch({ name: "w", ...at }, { metadata: { finalizers: null } });
  await settled();
  expect((await rejectionOf(client.of(namespaces).get({ name: "space" }))).code).toBe(404);
  expect((await client.of(widgets).list({ namespace: "default" })).items).toHaveLength(1);
});

test("a terminating namespace accepts no new objects", async () => {
  const { client } = setup();
  await client.of(namespaces).create({ metadata: { name: "space" } });
  await client.of(widgets).create(widget("w", {}, { namespace: "space", finalizers: ["example.com/x"] }));
  await client.of(namespaces).delete({ name: "space" });
  const error = await rejectionOf(client.of(widgets).create(widget("late", {}, { namespace: "space" })));
  expect(error.status).toMatchObject({
    code: 403,
    reason: "Forbidden",
    message:
      'widgets.example.com "late" is forbidden: unable to create new content in namespace space because it is being terminated',
    details: {
      name: "late",
      group: "example.com",
      kind: "widgets",
      causes: [
        { reason: "NamespaceTerminating", message: "namespace space is being terminated", field: "metadata.namespace" },
      ],
    },
  });
});

test.each(["default", "kube-system", "kube-public"])("%s cannot be deleted", async (name) => {
  const error = await rejectionOf(setup().client.of(namespaces).delete({ name }));
  expect(error.message).toBe(`namespaces "${name}" is forbidden: this namespace may not be deleted`);
});

test("spec finalizers only change through their own endpoint", async () => {
  const { client, server } = setup();
  const space = await client.of(namespaces).create({ metadata: { name: "space" } });
  const kept = await client.of(namespaces).update({ ...space, spec: { finalizers: [] } });
  expect(kept.spec).toEqual({ finalizers: ["kubernetes"] });
  await client.of(widgets).create(widget("w", {}, { namespace: "space", finalizers: ["example.com/x"] }));
  await client.of(namespaces).delete({ name: "space" });
  const terminating = await client.of(namespaces).get({ name: "space" });
  await server.handle({
    method: "PUT",
    path: "/api/v1/namespaces/space/finalize",
    body: { ...terminating, spec: { finalizers: [] } },
  });
  expect((await rejectionOf(client.of(namespaces).get({ name: "space" }))).code).toBe(404);
});

test("a namespace is named by a DNS label", async () => {
  const error = await rejectionOf(
    setup()
      .client.of(namespaces)
      .create({ metadata: { name: "a.b" } }),
  );
  expect(error.message).toContain("a lowercase RFC 1123 label must consist of");
});
