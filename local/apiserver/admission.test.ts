import { expect, test } from "vitest";
import type { AdmissionRequest, AdmissionRule } from "./admission.ts";
import { rejectionOf, setup, widget, widgets } from "./testing/setup.ts";

const ref = { name: "a", namespace: "default" };

function watched(rule: AdmissionRule = () => undefined) {
  const requests: AdmissionRequest[] = [];
  const fixture = setup({
    admission: [
      (request) => {
        requests.push(request);
        return rule(request);
      },
    ],
  });
  return { ...fixture, requests, api: fixture.client.of(widgets) };
}

test("rules see every write with the old and the new object", async () => {
  const { api, requests } = watched();
  const created = await api.create(widget("a", { size: 1 }));
  await api.patch(ref, { spec: { size: 2 } });
  await api.patch(ref, { status: { phase: "Ready" } }, { subresource: "status" });
  await api.delete(ref);
  await api.list({ namespace: "default" });
  expect(
    requests.map(({ operation, subresource, name, namespace, resource, object, oldObject }) => [
      operation,
      subresource,
      `${resource} ${namespace}/${name}`,
      object?.spec,
      oldObject?.spec,
    ]),
  ).toEqual([
    ["CREATE", undefined, "widgets.example.com default/a", { size: 1 }, undefined],
    ["UPDATE", undefined, "widgets.example.com default/a", { size: 2 }, { size: 1 }],
    ["UPDATE", "status", "widgets.example.com default/a", { size: 2 }, { size: 2 }],
    ["DELETE", undefined, "widgets.example.com default/a", undefined, { size: 2 }],
  ]);
  expect(requests[0]?.object?.metadata.uid).toBe(created.metadata.uid);
});

test("an invalid object gets a 422 that lists every field with the exact message", async () => {
  const { api } = watched(() => [
    { field: "spec.size", value: 5, message: "must be even" },
    { field: "spec.mode", message: "is not supported; use task" },
  ]);
  const error = await rejectionOf(api.create(widget("a", { size: 5 })));
  expect(error.status).toMatchObject({
    code: 422,
    reason: "Invalid",
    message:
      'Widget.example.com "a" is invalid: [spec.size: Invalid value: 5: must be even, spec.mode: Forbidden: is not supported; use task]',
    details: { causes: [{ field: "spec.size" }, { field: "spec.mode" }] },
  });
});

test("a request that the user is not allowed to make gets a 403", async () => {
  const { api } = watched(() => [{ code: 403, message: "only the scheduler assigns" }]);
  const error = await rejectionOf(api.create(widget("a")));
  expect(error.status).toMatchObject({
    code: 403,
    reason: "Forbidden",
    message: 'widgets.example.com "a" is forbidden: only the scheduler assigns',
  });
});

test("rules run after the schema and see the requester", async () => {
  const { server, requests } = watched();
  const asAgent = server.as({ username: "agent", groups: ["agents"] });
  const path = "/apis/example.com/v1/namespaces/default/widgets";
  const body = { apiVersion: "example.com/v1", kind: "Widget", metadata: { name: "A" } };
  await rejectionOf(asAgent.handle({ method: "POST", path, body }));
  expect(requests).toEqual([]);
  await asAgent.handle({ method: "POST", path, body: { ...body, metadata: { name: "a" } } });
  expect(requests[0]?.userInfo).toEqual({ username: "agent", groups: ["agents"] });
});

test("a rule that modifies the object fails", async () => {
  const { api } = watched(({ object }) => {
    (object?.spec as { size: number }).size = 9;
    return undefined;
  });
  expect((await rejectionOf(api.create(widget("a", { size: 1 })))).code).toBe(500);
});

test("the first rule that rejects determines the response", async () => {
  const order: string[] = [];
  const { client } = setup({
    admission: [
      () => void order.push("first"),
      async () => {
        order.push("second");
        return [{ message: "no", field: "spec" }];
      },
      () => void order.push("third"),
    ],
  });
  await rejectionOf(client.of(widgets).create(widget("a")));
  expect(order).toEqual(["first", "second"]);
});

test("a patch is recomputed if another write happens during a slow rule", async () => {
  let release = (): void => undefined;
  let callCount = 0;
  const { api } = watched(({ operation }) => {
    callCount += 1;
    if (operation !== "UPDATE" || callCount !== 2) return undefined;
    return new Promise((resolve) => {
      release = () => resolve(undefined);
    });
  });
  await api.create(widget("a", { size: 1 }));
  const slow = api.patch(ref, { spec: { color: "red" } });
  await expect.poll(() => callCount).toBe(2);
  await api.patch(ref, { spec: { size: 2 } });
  release();
  expect((await slow).spec).toEqual({ size: 2, color: "red" });
});

test("an update conflicts if another write happens during a slow rule", async () => {
  let release = (): void => undefined;
  let callCount = 0;
  const { api } = watched(() => {
    callCount += 1;
    if (callCount !== 2) return undefined;
    return new Promise((resolve) => {
      release = () => resolve(undefined);
    });
  });
  const created = await api.create(widget("a", { size: 1 }));
  const slow = api.update({ ...created, spec: { size: 3 } });
  await expect.poll(() => callCount).toBe(2);
  await api.patch(ref, { spec: { size: 2 } });
  release();
  expect((await rejectionOf(slow)).reason).toBe("Conflict");
  expect((await api.get(ref)).spec).toEqual({ size: 2 });
});

test("a request that cannot be decided at the moment gets a 503", async () => {
  const { api } = watched(() => [{ code: 503, message: "nobody knows" }]);
  const error = await rejectionOf(api.create(widget("a")));
  expect(error.status).toMatchObject({
    code: 503,
    reason: "ServiceUnavailable",
    message: 'widgets.example.com "a" cannot be admitted now: nobody knows',
  });
});

test("warnings from a rule are returned in the response, for creates and updates", async () => {
  const { server } = watched(({ operation, warn }) => {
    warn(`careful with ${operation}`);
    return undefined;
  });
  const path = "/apis/example.com/v1/namespaces/default/widgets";
  const body = { apiVersion: "example.com/v1", kind: "Widget", metadata: { name: "a" } };
  const created = await server.execute({ method: "POST", path, body });
  expect(created.warnings).toEqual(["careful with CREATE"]);
  const patch = { metadata: { labels: { a: "b" } } };
  const contentType = "application/merge-patch+json";
  const patched = await server.execute({ method: "PATCH", path: `${path}/a`, body: patch, contentType });
  expect(patched.warnings).toEqual(["careful with UPDATE"]);
});
