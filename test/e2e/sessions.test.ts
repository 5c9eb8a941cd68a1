/** Tests sessions on a real cluster, with the platform image and the caller's permissions. */

import { afterAll, beforeAll, expect, test } from "vitest";
import { persistentWorkspaces, runtimes } from "#api/resources.ts";
import { networkPolicies, pods } from "#kube/builtin.ts";
import type { ClientContext } from "#sdk/context.ts";
import { openSession } from "#sdk/sessions/open.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { defaultRuntime, namespaceWithStore } from "#test/cluster/defaults.ts";
import { KrtUser } from "#test/cluster/krt.ts";
import { installPlatform, platformNamespace, podsOf, readyRuntime } from "#test/cluster/platform.ts";
import { adminClient, type TestNamespace, untilDeleted } from "#test/cluster/support.ts";
import { inSessions, onRuns, readAll, tokenWith } from "#test/cluster/users.ts";

let namespace: TestNamespace;
beforeAll(async () => {
  await installPlatform();
  namespace = await namespaceWithStore("sessions");
  await readyRuntime(adminClient(), await defaultRuntime(namespace.name));
});
afterAll(() => namespace[Symbol.asyncDispose]());

const context = (): ClientContext => ({
  client: adminClient(),
  namespace: namespace.name,
  clock: systemClock,
  random: systemRandom,
});

test("commands, files and terminals of a session work in a Pod", async () => {
  await using session = await openSession({ runtime: "bash", env: { WHO: "you" } }, context());
  const input = "x".repeat(3_000_000);
  await session.writeFile("deep/file", input);
  expect(await session.exec("echo $WHO; wc -c < deep/file; exit 3")).toMatchObject({
    exitCode: 3,
    stdout: "you\n3000000\n",
  });
  expect((await session.readFile("deep/file")).byteLength).toBe(input.length);

  const terminal = session.spawn(["stty", "size"], { terminal: { columns: 101, rows: 33 } });
  let printed = "";
  for await (const { data } of terminal.output) printed += data.toString();
  expect(printed.trim()).toBe("33 101");

  await session.close();
  expect((await session.run.wait()).status?.phase).toBe("Succeeded");
});

test("krt needs get and create on the named runs/session, and get on runs", async () => {
  await using ownSession = await openSession({ runtime: "bash", name: "mine" }, context());
  await using other = await openSession({ runtime: "bash", name: "other" }, context());
  const one = { ...inSessions, resourceNames: [ownSession.run.name] };
  const exec = async (user: string, rules: readonly object[], session: string) => {
    await using krt = await KrtUser.make(async () => ({ token: await tokenWith(namespace.name, user, rules) }));
    return await krt.run(["session", "exec", "-n", namespace.name, session, "--", "echo", "in"]);
  };

  expect(await exec("both", [one, onRuns("get")], "mine")).toEqual({ code: 0, stdout: "in\n", stderr: "" });
  const denied = (what: RegExp) => ({ stdout: "", stderr: expect.stringMatching(what) });
  expect(await exec("both", [one, onRuns("get")], other.run.name)).toMatchObject(denied(/runs\/session/));
  expect(await exec("reader", [onRuns("get", "list", "watch")], "mine")).toMatchObject(denied(/runs\/session/));
  expect(await exec("auditor", [readAll], "mine")).toMatchObject(denied(/verb create/));
  expect(await exec("blind", [one], "mine")).toMatchObject(denied(/get.*runs/));
});

test("connecting to a session in a workspace also requires use on that workspace", async () => {
  const workspace = { name: "reports" };
  await adminClient()
    .of(persistentWorkspaces)
    .create({ metadata: { ...workspace, namespace: namespace.name }, spec: { runtime: "bash" } });
  await using session = await openSession({ runtime: "bash", spec: { workspace } }, context());
  const exec = async (user: string, usable: string) => {
    const use = { apiGroups: ["kruntimes.io"], resources: ["persistentworkspaces/use"], verbs: ["use"] };
    const rules = [inSessions, onRuns("get"), { ...use, resourceNames: [usable] }];
    await using krt = await KrtUser.make(async () => ({ token: await tokenWith(namespace.name, user, rules) }));
    return await krt.run(["session", "exec", "-n", namespace.name, session.run.name, "--", "echo", "in"]);
  };

  expect(await exec("colleague", "reports")).toEqual({ code: 0, stdout: "in\n", stderr: "" });
  expect(await exec("stranger", "other")).toMatchObject({
    stdout: "",
    stderr: expect.stringContaining("persistentworkspaces/use"),
  });
});

test("a program in the Pod cannot use the session port, which the NetworkPolicy opens only to the platform", async () => {
  await using session = await openSession({ runtime: "bash" }, context());
  const { metadata, status } = await session.run.get();
  const response = await session.exec([
    "curl",
    "-ks",
    "-w",
    "%{http_code}",
    `${status?.endpoint?.url}/runs/${metadata.uid}/session`,
  ]);
  // Exit code 7 would mean that the port is closed.
  expect([response.stdout, response.exitCode === 7]).toEqual(["000", false]);
  const { spec } = await adminClient().of(networkPolicies).get({ namespace: namespace.name, name: "runtime-bash" });
  const from = ["run-extension-api", "gateway"].map((component) => ({
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": platformNamespace } },
    podSelector: { matchLabels: { "app.kubernetes.io/component": component } },
  }));
  expect(spec).toMatchObject({ ingress: [{ ports: [{ port: 10845 }], from }] });
});

test("an isolated session gets a warm Pod, which is replaced while it runs and deleted afterwards", async () => {
  const client = adminClient();
  await client
    .of(runtimes)
    .create(await defaultRuntime(namespace.name, { replicas: 0, isolatedPods: { warm: 1 } }, "apart"));
  const first = await openSession({ runtime: "apart", isolation: "Pod" }, context());
  await first.exec("touch /tmp/left");
  await expect.poll(() => podsOf(client, namespace.name, "apart"), { timeout: 60_000 }).toHaveLength(2);
  await first.close();
  await using second = await openSession({ runtime: "apart", isolation: "Pod" }, context());
  expect((await second.exec("test -e /tmp/left")).exitCode).toBe(1);
  await untilDeleted(
    client,
    pods,
    { namespace: namespace.name, name: (await first.run.wait()).status?.assignedPod ?? "" },
    120_000,
  );
  expect((await second.exec("echo still")).stdout).toBe("still\n");
}, 240_000);
