/**
 * Measures the first call to a Function that has scaled to zero, and the first request to a Deployment that scales from zero.
 * Both go through the API server. The Deployment uses the Runtime's image, which is already on the node, and is scaled up
 * directly, so its time includes no autoscaler.
 */
import { setTimeout } from "node:timers/promises";
import { aggregatedCallPath } from "#api/function-api.ts";
import { replicaSelector } from "#api/functions.ts";
import { functions, runs, runtimes } from "#api/resources.ts";
import { isTerminal } from "#api/runs.ts";
import { pods } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { isNotFound } from "#kube/transport.ts";
import { percentiles } from "../percentiles.ts";

const name = "bench-cold";
const server = `
from http.server import *
class Handler(BaseHTTPRequestHandler):
  def do_GET(self): self.send_response(200); self.end_headers(); self.wfile.write(b"1")
HTTPServer(("", 8000), Handler).serve_forever()`;

async function until(what: string, holds: () => Promise<boolean>, intervalMs = 100): Promise<void> {
  const deadline = performance.now() + 120_000;
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(`timed out waiting for ${what}`);
    await setTimeout(intervalMs);
  }
}

/** Returns the duration of `wake` in each round. */
async function rounds(count: number, sleep: () => Promise<void>, wake: () => Promise<unknown>): Promise<number[]> {
  const times: number[] = [];
  while (times.length < count) {
    await sleep();
    const begun = performance.now();
    await wake();
    times.push(performance.now() - begun);
  }
  return times;
}

async function coldFunction(client: Client, namespace: string, runtime: string): Promise<number[]> {
  const source = { inlinePath: "main.py", inline: "def handle(event): return 1" };
  const template = { spec: { runtime, source, mode: { function: { handler: "main.handle" } } } };
  const autoscaling = { minReplicas: 0, maxReplicas: 1, idleTimeout: "1s" };
  const api = client.of(functions);
  const { metadata } = await api.create({ metadata: { namespace, name }, spec: { autoscaling, template } });
  await using _ = { [Symbol.asyncDispose]: async () => void (await api.delete({ namespace, name })) };
  await until("the Function", async () => (await api.get(metadata)).status?.phase === "Deployed");
  const isAtZero = async () => {
    const { items } = await client.of(runs).list({ namespace, labelSelector: replicaSelector(name) });
    return items.every(({ status }) => isTerminal(status?.phase));
  };
  const call = () => client.transport.request({ method: "POST", path: aggregatedCallPath(namespace, name), body: {} });
  return await rounds(10, () => until("the Function to scale to zero", isAtZero), call);
}

async function coldDeployment(client: Client, namespace: string, image: string | undefined): Promise<number[]> {
  const { transport } = client;
  const collection = `/apis/apps/v1/namespaces/${namespace}/deployments`;
  const path = `${collection}/${name}`;
  const labels = { app: name };
  const spec = {
    terminationGracePeriodSeconds: 0,
    securityContext: { runAsNonRoot: true, runAsUser: 65532, seccompProfile: { type: "RuntimeDefault" } },
    containers: [
      {
        name,
        image,
        imagePullPolicy: "IfNotPresent",
        command: ["python3", "-c", server],
        securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
      },
    ],
  };
  const deployment = { replicas: 0, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } };
  await transport.request({ method: "POST", path: collection, body: { metadata: { name }, spec: deployment } });
  await using _ = { [Symbol.asyncDispose]: async () => void (await transport.request({ method: "DELETE", path })) };
  const scale = (replicas: number) =>
    transport.request({
      method: "PATCH",
      path,
      contentType: "application/merge-patch+json",
      body: { spec: { replicas } },
    });
  const podsNow = async () => (await client.of(pods).list({ namespace, labelSelector: `app=${name}` })).items;
  const responds = async () => {
    const [pod] = await podsNow();
    if (pod?.status?.podIP === undefined) return false;
    const proxy = `/api/v1/namespaces/${namespace}/pods/${pod.metadata.name}:8000/proxy/`;
    return (await transport.request({ method: "GET", path: proxy }).catch(() => undefined)) === 1;
  };
  return await rounds(
    5,
    () => scale(0).then(() => until("the Pod to be deleted", async () => (await podsNow()).length === 0)),
    () => scale(1).then(() => until("the Deployment to respond", responds, 25)),
  );
}

/** @param runtime a ready Runtime whose image has Python */
export async function measureColdCalls(client: Client, namespace: string, runtime: string): Promise<void> {
  const { spec } = await client
    .of(runtimes)
    .get({ namespace, name: runtime })
    .catch((cause: unknown) => {
      if (!isNotFound(cause)) throw cause;
      throw new Error(`Runtime "${runtime}" not found in namespace ${namespace}; set --runtime and --namespace`, {
        cause,
      });
    });
  console.log("| First call from zero | p50 / p95 / p99 / max ms |\n| --- | --- |");
  console.log(`| Function | ${percentiles(await coldFunction(client, namespace, runtime))} |`);
  const image = spec.template.spec.containers[0]?.image;
  console.log(`| Deployment | ${percentiles(await coldDeployment(client, namespace, image))} |`);
}
