/** `.ci/full clients`: the scenarios in test/clients against every client, on Kubernetes. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, inject } from "vitest";
import type { Runtime } from "#api/kinds/runtime.ts";
import { strictestConfinement } from "#runtime/testing/landlock.ts";
import { findGateway } from "#sdk/gateway/address.ts";
import { connect } from "#sdk/index.ts";
import { describeClient, type Target } from "#test/clients/list.ts";
import { sdks, thisMachine } from "#test/clients/machine.ts";
import { bashRuntime, installPlatform, podSpec, readyPods, small } from "#test/cluster/platform.ts";
import { script } from "#test/cluster/setup.ts";
import { adminClient, apply, image, kubectl, testNamespace } from "#test/cluster/support.ts";
import { claimOf, volumeFor } from "#test/cluster/volumes.ts";
import { clientPod } from "./client-pod.ts";

const routes = ["with a kubeconfig", "with a service account", "through the gateway"] as const;
const cleanup = new AsyncDisposableStack();
let targets: Record<(typeof routes)[number], Target>;

function pythonRuntime(namespace: string, name: string, change: Partial<Runtime["spec"]>, pod: object = {}) {
  const resources = { ...small, limits: { memory: "2Gi" } };
  const containers = [
    { name: "runtime", image: image("kruntimes-python"), imagePullPolicy: "IfNotPresent", resources },
  ];
  const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } } as const;
  return bashRuntime(
    namespace,
    { template: { spec: podSpec({ ...pod, containers }) }, artifactStore, ...change },
    name,
  );
}

beforeAll(async () => {
  script("gvisor.sh");
  // The gateway's address resolves only in Pods, so the clients on this machine have to work without the gateway.
  await installPlatform({ gateway: { enabled: true, resources: small } });
  const client = adminClient();
  const namespace = cleanup.use(await testNamespace("clients")).name;
  const onlyIsolated = { replicas: 0, isolatedPods: { warm: 1, max: 40 } };
  await apply([
    claimOf(namespace, "artifacts", cleanup.use(await volumeFor(namespace, "artifacts"))),
    pythonRuntime(namespace, "python", { confinement: strictestConfinement, capacity: { resources: { runs: 64 } } }),
    pythonRuntime(namespace, "untrusted", onlyIsolated, { runtimeClassName: "gvisor" }),
  ]);

  // The built-in role `edit` must be enough for every scenario.
  await kubectl(["create", "serviceaccount", "app", "-n", namespace]);
  await kubectl([
    "create",
    "rolebinding",
    "app",
    "-n",
    namespace,
    "--clusterrole=edit",
    `--serviceaccount=${namespace}:app`,
  ]);
  const token = (await kubectl(["create", "token", "app", "-n", namespace])).trim();
  const [pod] = await Promise.all([clientPod(namespace, "app"), readyPods(client, namespace, "python", 1)]);

  const directory = cleanup.adopt(await mkdtemp(join(tmpdir(), "krt-clients-")), (path) =>
    rm(path, { recursive: true }),
  );
  const settings = { kubeconfig: inject("kubeconfig"), namespace };
  const common = { runtime: "python", admin: cleanup.use(await connect(settings)) };
  const { url, ca = "" } = await findGateway(client);
  targets = {
    "with a kubeconfig": { ...common, machine: thisMachine(directory), settings },
    "with a service account": { ...common, machine: pod, settings: {} },
    "through the gateway": { ...common, machine: pod, settings: { namespace, gateway: { url, ca, token } } },
  };
});
afterAll(() => cleanup.disposeAsync());

for (const sdk of sdks) {
  for (const route of routes) describeClient({ sdk, route, target: () => targets[route] });
}

// Each session starts a Pod, so these tests use every SDK and every route once instead of every combination.
for (const [sdk, route] of [
  ["TypeScript", "through the gateway"],
  ["sync Python", "with a kubeconfig"],
  ["async Python", "with a service account"],
] as const) {
  const target = () => ({ ...targets[route], runtime: "untrusted" });
  describeClient({ sdk, route: `${route} under gVisor`, isIsolated: true, target });
}
