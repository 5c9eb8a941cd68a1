/** Calls to a Function through the gateway and the API server of a local cluster, while its replicas change. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { aggregatedCallPath, functionMetricsPath } from "#api/functions/api.ts";
import { acceptsCalls, replicaSelector } from "#api/functions/replicas.ts";
import { callPath, gatewayAddress } from "#api/gateway/api.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import { functions, runs, runtimes } from "#api/resources.ts";
import { configMaps, persistentVolumeClaims, pods } from "#kube/builtin.ts";
import { CallLoad, type CallRoute } from "#test/support/call-load.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";

let cluster: TestCluster;
let token: string;
let routesTo: (name: string) => CallRoute[];

beforeAll(async () => {
  cluster = await TestCluster.start();
  token = await cluster.token();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ replicas: 2 }));
  await cluster.ready("bash", 2);
  const { data = {} } = await cluster.client.of(configMaps).get(gatewayAddress);
  routesTo = (name) => [
    { origin: data.url ?? "", path: callPath(namespace, name), token, tls: { ca: data["ca.crt"] ?? "" } },
    { origin: cluster.cluster.url, path: aggregatedCallPath(namespace, name), token },
  ];
});
afterAll(() => cluster.stop());

const templateOf = (result: string) => ({
  spec: {
    runtime: "bash",
    source: { inlinePath: "v.py", inline: `import time\ndef handle(event):\n  time.sleep(0.02)\n  return ${result}` },
    mode: { function: { handler: "v.handle" } },
  },
});

const settled = (name: string, phase: string) =>
  cluster.until(
    functions,
    name,
    ({ metadata, status }) => status?.observedGeneration === metadata.generation && status?.phase === phase,
  );

async function deploy(name: string, change: Partial<FunctionResource["spec"]>): Promise<void> {
  await cluster.create(functions, { metadata: { name, namespace }, spec: { template: templateOf("1"), ...change } });
  await settled(name, "Deployed");
}

async function replicasOf(name: string) {
  const { items } = await cluster.client.of(runs).list({ namespace, labelSelector: replicaSelector(name) });
  return items.filter(acceptsCalls);
}

async function expectResponses(load: CallLoad, response: string): Promise<void> {
  load.forget();
  await expect.poll(() => load.responses).toEqual([response]);
}

const call = (name: string, headers: Record<string, string> = { authorization: `Bearer ${token}` }) =>
  fetch(`${cluster.cluster.url}${aggregatedCallPath(namespace, name)}`, { method: "POST", headers });

test("no call fails during a redeploy, a failed deploy, or the replacement of a Pod", async () => {
  await deploy("steady", { replicas: 2 });
  const redeploy = (result: string) =>
    cluster.client.of(functions).patch({ namespace, name: "steady" }, { spec: { template: templateOf(result) } });
  await using load = new CallLoad([...routesTo("steady"), ...routesTo("steady")]);
  await expectResponses(load, "1");

  await redeploy("2");
  await settled("steady", "Deployed");
  await expectResponses(load, "2");

  await redeploy("(");
  await settled("steady", "Failed");
  await expectResponses(load, "2");

  const name = (await replicasOf("steady"))[0]?.status?.assignedPod ?? "";
  await cluster.client.of(pods).delete({ namespace, name });
  const elsewhere = async () => (await replicasOf("steady")).map(({ status }) => status?.assignedPod !== name);
  await expect.poll(elsewhere).toEqual([true, true]);
  await expectResponses(load, "2");
  expect(load.failures).toEqual([]);
});

test("a call wakes a Function that has scaled to zero, and appears in its metrics", async () => {
  await deploy("sleepy", { autoscaling: { minReplicas: 0, maxReplicas: 2, idleTimeout: "1s" } });
  await expect.poll(() => replicasOf("sleepy")).toEqual([]);
  expect(await (await call("sleepy")).text()).toBe("1");
  const metrics = () => cluster.transport.request({ method: "GET", path: functionMetricsPath(namespace, "sleepy") });
  await expect.poll(metrics).toMatchObject({ calls: 1, errors: 0 });
  await expect.poll(() => replicasOf("sleepy")).toEqual([]);
});

test("the API server calls a plain function Run, and requires the cluster's token", async () => {
  await cluster.create(runs, { metadata: { name: "plain", namespace }, ...templateOf("7") });
  await cluster.until(runs, "plain", ({ status }) => status?.phase === "Ready");
  expect(await (await call("plain")).text()).toBe("7");
  expect((await call("plain", {})).status).toBe(401);
  expect((await call("plain", { authorization: `Bearer ${token}`, "impersonate-user": "bob" })).status).toBe(403);
  expect(await (await call("nothing")).json()).toMatchObject({ code: 404, reason: "NotFound" });
});
