/** Tests the lifecycle of an installation. Upgrades preserve required state, and uninstalling preserves user data. */

import { afterAll, beforeAll, expect, test } from "vitest";
import { runs } from "#api/resources.ts";
import { secrets } from "#kube/builtin.ts";
import { held, releaseHeld } from "#test/cluster/inside.ts";
import {
  bashRun,
  bashRuntime,
  finished,
  installPlatform,
  platformNamespace,
  podsOf,
  readyRuntime,
  release,
} from "#test/cluster/platform.ts";
import { adminClient, attempt, helm, kubectl, testNamespace, until } from "#test/cluster/support.ts";

beforeAll(() => installPlatform());
afterAll(() => installPlatform());

const certificate = async () => {
  const ref = { name: `${release}-webhook-tls`, namespace: platformNamespace };
  return (await adminClient().of(secrets).get(ref)).data?.["tls.crt"];
};

test("an upgrade keeps the certificate, the warm Pods and the Runs on them", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("upgrade");
  await readyRuntime(client, bashRuntime(namespace.name));
  const before = await podsOf(client, namespace.name, "bash");
  const stored = await certificate();
  const run = await client.of(runs).create(bashRun(namespace.name, "long", held));
  await until(client, runs, run.metadata, ({ status }) => status?.phase === "Running");
  const change = { scheduler: { logLevel: "debug" }, controller: { logLevel: "debug" } };
  await installPlatform(change);
  expect(await certificate()).toBe(stored);
  await releaseHeld({ namespace: namespace.name, name: before[0]?.metadata.name ?? "" });
  expect((await finished(client, run)).status).toMatchObject({ phase: "Succeeded", attempt: 1 });
  expect(await podsOf(client, namespace.name, "bash")).toMatchObject(
    before.map(({ metadata }) => ({ metadata: { uid: metadata.uid } })),
  );
});

test("the next upgrade regenerates a deleted certificate, and the webhook serves it", async () => {
  await using namespace = await testNamespace("certificate");
  const old = await certificate();
  await kubectl(["delete", "secret", `${release}-webhook-tls`, "-n", platformNamespace]);
  await installPlatform();
  expect(await certificate()).not.toBe(old);
  // The same CA signs both certificates, so the API server always trusts the one in use.
  const invalidRun = bashRun(namespace.name, "wrong", "true", { workspace: { name: "nowhere" } });
  const { stderr } = await attempt("kubectl", ["create", "-f", "-"], { input: JSON.stringify(invalidRun) });
  expect(stderr).toContain("there is no PersistentWorkspace nowhere");
});

test("uninstalling removes everything except CRDs and user objects, and can be undone", async () => {
  const client = adminClient();
  await using namespace = await testNamespace("uninstall");
  await readyRuntime(client, bashRuntime(namespace.name));
  const run = await client.of(runs).create(bashRun(namespace.name, "before", "true"));
  await finished(client, run);
  await helm(["uninstall", release, "-n", platformNamespace, "--wait"]);
  const kinds =
    "validatingadmissionpolicies,validatingadmissionpolicybindings,validatingwebhookconfigurations,mutatingwebhookconfigurations,clusterroles,clusterrolebindings,apiservices";
  const left = await kubectl(["get", kinds, "-o", "name"]);
  // Kubernetes keeps one APIService for as long as the CRDs exist.
  expect(left.split("\n").filter((line) => line.includes(release) || line.endsWith(".kruntimes.io"))).toEqual([
    "apiservice.apiregistration.k8s.io/v1alpha1.kruntimes.io",
  ]);
  expect((await client.of(runs).get(run.metadata)).metadata.uid).toBe(run.metadata.uid);

  await installPlatform();
  const next = await client.of(runs).create(bashRun(namespace.name, "after", "true"));
  expect((await finished(client, next)).status?.phase).toBe("Succeeded");
});
