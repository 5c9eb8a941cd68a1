import { afterEach, expect, test } from "vitest";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { KubeObject } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import {
  clusterRoles,
  type NetworkPolicyPeer,
  networkPolicies,
  podDisruptionBudgets,
  roleBindings,
  serviceAccounts,
} from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { ResourceType } from "#kube/resource.ts";
import { FakeApi } from "#kube/testing/fake-api.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { contains, createIdentityKeeper } from "./identity-keeper.ts";

const kinds: readonly ResourceType<KubeObject>[] = [
  serviceAccounts,
  roleBindings,
  networkPolicies,
  podDisruptionBudgets,
];
const lifetime = new AbortController();
afterEach(() => {
  expect.hasAssertions();
});

async function arrange(before: (client: ReturnType<typeof createClient>) => Promise<unknown> = async () => {}) {
  const clock = new VirtualClock();
  const api = new FakeApi();
  const client = createClient(memoryTransport(api, clock));
  const spec = { template: { spec: { containers: [{ name: "runtime" }] } } };
  const runtime: Runtime = await client.of(runtimes).create({ metadata: { name: "bash", namespace: "n" }, spec });
  const role = await client.of(clusterRoles).create({ metadata: { name: "kruntimes-agent" } });
  await before(client);
  const woken: string[] = [];
  const deps = { client, clock, random: seededRandom(1), logger: silentLogger };
  const keeper = createIdentityKeeper(deps, { agentRole: "kruntimes-agent" }, (key) => woken.push(key));
  keeper.start(lifetime.signal);
  await clock.elapse(100);
  const ensure = async (change: Partial<Runtime["spec"]> = {}) => {
    const changed = { ...runtime, spec: { ...runtime.spec, ...change } };
    const problem =
      (await keeper.ensure(changed, lifetime.signal)) ?? (await keeper.ensureBudget(changed, lifetime.signal));
    await clock.elapse(100);
    return problem;
  };

  const release = () => keeper.release("n/bash", lifetime.signal);
  /** Simulates what the Kubernetes garbage collector does to an object with two owners when the Runtime is deleted. */
  const disown = async () => {
    for (const kind of kinds) {
      const ownerReferences = (await client.of(kind).get(ref)).metadata.ownerReferences?.slice(1);
      await client.of(kind).patch(ref, { metadata: { ownerReferences } });
    }

    await clock.elapse(100);
  };

  const present = async () => {
    const lists = await Promise.all(kinds.map((kind) => client.of(kind).list({})));
    return lists.flatMap(({ items }) => items.map(({ metadata }) => metadata));
  };

  return { api, client, clock, runtime, role, woken, ensure, release, disown, present };
}

const ref = { name: "runtime-bash", namespace: "n" };
const writes = (api: FakeApi) => api.requests.filter(({ method }) => method !== "GET").length;

test("the scrapers of agents follow the controller's setting, also when a selector loses a field", async () => {
  const { client, clock, runtime } = await arrange();
  const installation = { namespace: "platform", name: "kruntimes" };
  const deps = { client, clock, random: seededRandom(1), logger: silentLogger };
  async function scraperRules(metricsFrom: NetworkPolicyPeer[]): Promise<unknown> {
    const keeper = createIdentityKeeper(deps, { agentRole: "kruntimes-agent", installation, metricsFrom }, () => {});
    using running = new DisposableStack();
    keeper.start(running.adopt(new AbortController(), (controller) => controller.abort()).signal);
    await clock.elapse(100);
    await keeper.ensure(runtime, lifetime.signal);
    return (await client.of(networkPolicies).get(ref)).spec.ingress?.slice(1);
  }

  const ports = [{ port: 10843, protocol: "TCP" }];
  for (const from of [[{ namespaceSelector: { matchLabels: { team: "a" } } }], [{ namespaceSelector: {} }]])
    expect(await scraperRules(from)).toEqual([{ ports, from }]);
  expect(await scraperRules([])).toEqual([]);
});

test("an agent gets a dedicated identity, its role in the namespace, and no allowed callers", async () => {
  const { client, runtime, role, ensure } = await arrange();
  expect(await ensure()).toBeUndefined();
  const account = await client.of(serviceAccounts).get(ref);
  expect(account.automountServiceAccountToken).toBe(false);
  expect(account.metadata.ownerReferences).toMatchObject([
    { kind: "Runtime", uid: runtime.metadata.uid, controller: true },
    { kind: "ClusterRole", uid: role.metadata.uid },
  ]);
  expect(await client.of(roleBindings).get(ref)).toMatchObject({
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "kruntimes-agent" },
    subjects: [{ kind: "ServiceAccount", name: "runtime-bash", namespace: "n" }],
  });
  expect((await client.of(networkPolicies).get(ref)).spec).toEqual({
    podSelector: { matchLabels: { "kruntimes.io/runtime": "bash" } },
    policyTypes: ["Ingress"],
  });
});

test("objects that are up to date are not rewritten", async () => {
  const { api, ensure } = await arrange();
  await ensure();
  const before = writes(api);
  expect(await ensure()).toBeUndefined();
  expect(writes(api)).toBe(before);
});

test("a changed or deleted object triggers a pass and is restored", async () => {
  const { client, clock, woken, ensure } = await arrange();
  await ensure();
  const damages = [
    () => client.of(roleBindings).delete(ref),
    () => client.of(serviceAccounts).patch(ref, { automountServiceAccountToken: true }),
  ];
  for (const damage of damages) {
    woken.length = 0;
    await damage();
    await clock.elapse(1000);
    expect(new Set(woken)).toEqual(new Set(["n/bash"]));
  }

  await ensure();
  expect((await client.of(serviceAccounts).get(ref)).automountServiceAccountToken).toBe(false);
  expect((await client.of(roleBindings).get(ref)).subjects).toHaveLength(1);
});

test("annotations of the ServiceAccount follow the Runtime, survive its recreation, and leave other annotations alone", async () => {
  const { api, client, clock, ensure } = await arrange();
  const accounts = client.of(serviceAccounts);
  const apply = async (annotations: Record<string, string>) => {
    await clock.elapse(1000);
    expect(await ensure({ serviceAccount: { annotations } })).toBeUndefined();
    return (await accounts.get(ref)).metadata.annotations;
  };

  const managed = "kruntimes.io/managed-annotations";
  expect(await apply({ role: "a", note: "n" })).toEqual({ role: "a", note: "n", [managed]: "note,role" });
  await accounts.delete(ref);
  expect(await apply({ role: "a", note: "n" })).toMatchObject({ role: "a", note: "n" });
  await accounts.patch(ref, { metadata: { annotations: { manual: "m" } } });
  expect(await apply({ role: "b" })).toEqual({ role: "b", manual: "m", [managed]: "role" });
  const before = writes(api);
  await apply({ role: "b" });
  expect(writes(api)).toBe(before);
  expect(await apply({})).toEqual({ manual: "m" });
});

test("a binding to another role is replaced, because its role cannot be changed", async () => {
  const { client, clock, ensure } = await arrange();
  await ensure();
  const old = await client.of(roleBindings).patch(ref, { roleRef: { name: "cluster-admin" } });
  await clock.elapse(100);
  await ensure();
  const binding = await client.of(roleBindings).get(ref);
  expect(binding.roleRef.name).toBe("kruntimes-agent");
  expect(binding.metadata.uid).not.toBe(old.metadata.uid);
});

test.each([
  ["without a kruntimes label", {}],
  ["with our label", { "kruntimes.io/runtime": "bash" }],
])("a foreign ServiceAccount, %s, is reported and left unchanged", async (_, labels) => {
  const { client, ensure, release } = await arrange((client) =>
    client.of(serviceAccounts).create({ metadata: { ...ref, labels } }),
  );
  await release();
  expect(await ensure()).toEqual({
    reason: "NameCollision",
    message: expect.stringMatching(
      /^ServiceAccount runtime-bash does not belong to this Runtime; delete it.*eksctl.*spec.serviceAccount.annotations/,
    ),
  });
  expect((await client.of(serviceAccounts).get(ref)).metadata.ownerReferences).toBeUndefined();
  await expect(client.of(roleBindings).get(ref)).rejects.toMatchObject({ code: 404 });
});

test("an identity is removed only when Kubernetes has found its Runtime deleted", async () => {
  const { ensure, release, disown, present, woken } = await arrange();
  await ensure();
  await release();
  expect(await present()).toHaveLength(4);
  woken.length = 0;
  await disown();
  expect(woken).toContain("n/bash");
  await release();
  expect(await present()).toEqual([]);
});

test("a new Runtime with the same name adopts leftover objects, so old Pods' tokens stay valid", async () => {
  const { runtime, ensure, disown, present } = await arrange();
  await ensure();
  const uids = (await present()).map(({ uid }) => uid);
  await disown();
  expect(await ensure()).toBeUndefined();
  expect(await present()).toMatchObject(
    uids.map((uid) => ({ uid, ownerReferences: [{ uid: runtime.metadata.uid }, { kind: "ClusterRole" }] })),
  );
});

test("without the role the Runtime is the only owner, as in the first release, until the role appears", async () => {
  const { client, clock, woken, ensure, present } = await arrange((client) =>
    client.of(clusterRoles).delete({ name: "kruntimes-agent" }),
  );
  await ensure();
  expect((await present()).map(({ ownerReferences }) => ownerReferences?.length)).toEqual([1, 1, 1, 1]);
  woken.length = 0;
  const role = await client.of(clusterRoles).create({ metadata: { name: "kruntimes-agent" } });
  await clock.elapse(100);
  expect(woken).toContain("n/bash");
  await ensure();
  for (const { ownerReferences } of await present()) expect(ownerReferences?.[1]?.uid).toBe(role.metadata.uid);
});

test("a missing permission is reported with the API server's response", async () => {
  const { api, ensure } = await arrange();
  api.before = ({ method, path }) => {
    if (method === "POST" && path.includes("rolebindings")) {
      throw new StatusError(failure(403, "Forbidden", "rolebindings is forbidden: may not bind kruntimes-agent"));
    }
  };

  expect(await ensure()).toEqual({
    reason: "ObjectRefused",
    message: "RoleBinding runtime-bash: rolebindings is forbidden: may not bind kruntimes-agent",
  });
});

test("a terminating namespace is not reported as a problem", async () => {
  const { api, ensure } = await arrange();
  api.before = ({ method }) => {
    if (method !== "POST") return;

    const causes = [{ reason: "NamespaceTerminating", message: "namespace n is being terminated" }];
    throw new StatusError(failure(403, "Forbidden", "forbidden", { causes }));
  };

  expect(await ensure()).toBeUndefined();
});

test("an API server failure is an error of the pass, not a problem of the pool", async () => {
  const { api, ensure } = await arrange();
  api.before = ({ method }) => {
    if (method === "POST") throw new StatusError(failure(500, "InternalError", "broken"));
  };

  await expect(ensure()).rejects.toThrow("broken");
});

test.each([
  ["defaults of others do not matter", { a: 1, b: 2 }, { a: 1 }, true],
  ["lists are compared as a whole", [{ a: 1 }, { a: 2 }], [{ a: 1 }], false],
  ["items of lists may have more", [{ a: 1, b: 2 }], [{ a: 1 }], true],
  ["a missing member differs", {}, { a: 1 }, false],
  ["no value is not an object", undefined, { a: 1 }, false],
])("%s", (_, live, wanted, same) => {
  expect(contains(live, wanted)).toBe(same);
});

test("objects that a backup tool restored without their owners are adopted", async () => {
  const { client, clock, runtime, ensure, present } = await arrange();
  await ensure();
  const restored = { ownerReferences: null, labels: { "velero.io/exclude-from-backup": null } };
  for (const kind of kinds) await client.of(kind).patch(ref, { metadata: restored });
  await clock.elapse(1000);
  expect(await ensure()).toBeUndefined();
  for (const { ownerReferences, labels } of await present()) {
    expect(ownerReferences?.[0]?.uid).toBe(runtime.metadata.uid);
    expect(labels?.["velero.io/exclude-from-backup"]).toBe("true");
  }
});

test("turning off the budget deletes it, but never a budget that a user created", async () => {
  const { client, clock, ensure, present } = await arrange();
  const off = { disruptionBudget: { enabled: false } };
  await ensure();
  const { spec } = await client.of(podDisruptionBudgets).get(ref);
  expect(await ensure(off)).toBeUndefined();
  expect(await present()).toHaveLength(3);
  await client
    .of(podDisruptionBudgets)
    .create({ metadata: { ...ref, labels: { "kruntimes.io/runtime": "bash" } }, spec });
  await clock.elapse(1000);
  expect(await ensure(off)).toBeUndefined();
  expect(await present()).toHaveLength(4);
});

test.each([403, 500])("a budget that fails with %d is reported, and is not retried in every pass", async (code) => {
  const { api, clock, ensure } = await arrange();
  let attempts = 0;
  api.before = ({ method, path }) => {
    if (method === "POST" && path.includes("poddisruptionbudgets") && attempts++ === 0)
      throw new StatusError(failure(code, "Forbidden", "denied by a webhook"));
  };

  const problem = { reason: "DisruptionBudgetRejected", message: expect.stringContaining("denied by a webhook") };
  expect([await ensure(), await ensure()]).toEqual([problem, problem]);
  await clock.elapse(15_000);
  expect(await ensure()).toBeUndefined();
});
