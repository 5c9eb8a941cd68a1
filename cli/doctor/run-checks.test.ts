import { expect, test } from "vitest";
import { kinds } from "#api/crd/kinds.ts";
import { annotations, labels } from "#api/labels.ts";
import { createClient } from "#clients/client.ts";
import { type ApiRequest, StatusError, type Transport } from "#kube/transport.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { runChecks } from "./run-checks.ts";

const clock = new VirtualClock();
const lease = (aheadMs: number) => ({
  items: [{ metadata: { name: "n1" }, spec: { renewTime: new Date(clock.now() + aheadMs).toISOString() } }],
});
const deployment = (version: string) => (component: string) => ({
  metadata: { labels: { [labels.component]: component, "app.kubernetes.io/version": version } },
  spec: { replicas: 1, template: { spec: {} } },
  status: { readyReplicas: 1 },
});
const installed = (version: string) => ({ items: ["scheduler", "controller", "webhook"].map(deployment(version)) });
const runtimePod = (name: string, version?: string) => ({
  metadata: { namespace: "n", name, ...(version && { annotations: { [annotations.agentVersion]: version } }) },
  spec: { containers: [] },
});
const service = (status: string) => ({
  status: { conditions: [{ type: "Available", status, reason: "MissingEndpoints", message: "none" }] },
});

/** The responses of a healthy cluster, keyed by path suffix. */
const healthyCluster: Record<string, object | undefined> = {
  "/apis": { groups: [{ name: "apiregistration.k8s.io" }] },
  "/version": { gitVersion: "v1.34.4", minor: "34" },
  "/kruntimes.io/v1alpha1": { resources: Object.keys(kinds).map((kind) => ({ kind })) },
  "/deployments": installed("1.0.0"),
  "logs.kruntimes.io": service("True"),
  "sessions.kruntimes.io": service("True"),
  "functions.kruntimes.io": service("True"),
  "uploads.kruntimes.io": service("True"),
  "results.kruntimes.io": service("True"),
  "artifacts.kruntimes.io": service("True"),
  "/leases": lease(-9000),
};

async function findings(change: typeof healthyCluster): Promise<string[]> {
  const request = async ({ path }: ApiRequest) => {
    const [, response] = Object.entries({ ...healthyCluster, ...change }).find(([end]) => path.endsWith(end)) ?? [];
    if (response === undefined) throw new StatusError({ code: 404, reason: "NotFound", message: path } as never);
    return response;
  };

  const client = createClient({ request } as Transport);
  const context = { client, clock, random: seededRandom(1), namespace: "default", only: undefined, version: "1.0.0" };
  const results = await Array.fromAsync(runChecks(context));
  return results.flatMap(({ check, level, text, advice }) =>
    advice === undefined ? [] : [`${level} ${check}: ${text}`],
  );
}

test.each<[typeof healthyCluster, string[]]>([
  [{}, []],
  [
    { "/kruntimes-archive": { metadata: { annotations: { "archive.kruntimes.io/mismatch": "lost" } } } },
    ["BROKEN archive: lost"],
  ],
  [{ "/version": { gitVersion: "v1.31.2", minor: "31+" } }, ["BROKEN versions: Kubernetes v1.31.2 is too old"]],
  [
    { "/pods": { items: [runtimePod("first"), runtimePod("old", "9"), runtimePod("last", "10")], metadata: {} } },
    ["first", "old"].map(
      (name) => `BROKEN agents: Pod n/${name} is from a release before 0.6.0, so it is too old to get work`,
    ),
  ],
  [{ "/deployments": installed("0.9.0") }, ["warning versions: Kubernetes v1.34.4, kruntimes 0.9.0, krt 1.0.0"]],
  [
    {
      "/kruntimes.io/v1alpha1": {
        resources: Object.keys(kinds)
          .filter((kind) => kind !== "Action")
          .map((kind) => ({ kind })),
      },
    },
    ["BROKEN kinds: the cluster is missing these resource types: Action"],
  ],
  [
    { "logs.kruntimes.io": service("False") },
    ["BROKEN APIServices: v1alpha1.logs.kruntimes.io: MissingEndpoints: none"],
  ],
  [
    { "sessions.kruntimes.io": undefined },
    ["warning APIServices: v1alpha1.sessions.kruntimes.io is not registered, so krt cannot access sessions"],
  ],
  [
    { "functions.kruntimes.io": service("False"), "uploads.kruntimes.io": undefined },
    [
      "BROKEN APIServices: v1alpha1.functions.kruntimes.io: MissingEndpoints: none",
      "warning APIServices: v1alpha1.uploads.kruntimes.io is not registered, so krt cannot access uploads",
    ],
  ],
  [
    Object.fromEntries(
      ["runs", "workflowruns", "batches"].map((plural) => [
        `/kruntimes.io/v1alpha1/${plural}`,
        { items: [], metadata: { remainingItemCount: 20_000 } },
      ]),
    ),
    ["warning objects: 60000 Runs, WorkflowRuns and Batches are stored"],
  ],
  [{ "/leases": lease(30_000) }, ["warning clocks: the clock of node n1 is 30 s ahead of this machine's clock"]],
  [
    { "/leases": lease(-60_000) },
    ["warning clocks: the clock of node n1 is 60 s behind this machine's clock, or the node is down"],
  ],
])("each problem is reported with advice: %j", async (change, expected) => {
  expect(await findings(change)).toEqual(expected);
});

const pendingClaim = (replicas: number, storageClassName?: string, phase = "Pending") => ({
  "/runtimes": {
    metadata: {},
    items: [
      {
        metadata: { name: "bash", namespace: "default" },
        spec: { template: { spec: {} }, artifactStore: { filesystem: { volumeClaimName: "artifacts" } } },
        status: { replicas },
      },
    ],
  },
  "/persistentvolumeclaims/artifacts": { spec: { storageClassName }, status: { phase } },
  "/storageclasses/late": { volumeBindingMode: "WaitForFirstConsumer" },
  "/storageclasses/early": { volumeBindingMode: "Immediate" },
});
const localCluster = { "/apis": { groups: [] } };

test.each([
  ["waits for the first Pod", pendingClaim(0, "late"), false],
  ["is on a local cluster without Pods", { ...pendingClaim(0), ...localCluster }, false],
  ["is on a local cluster whose Pod is starting", { ...pendingClaim(1), ...localCluster }, false],
  ["keeps a Pod waiting", pendingClaim(1, "late"), true],
  ["should have been bound immediately", pendingClaim(0, "early"), true],
  ["has a missing StorageClass", pendingClaim(0, "missing"), true],
  ["has no StorageClass", pendingClaim(0), true],
  ["has lost its volume", pendingClaim(0, "late", "Lost"), true],
])("an unbound claim is reported only if it is a problem: it %s", async (_, change, isReported) => {
  const found = (await findings(change)).filter((line) => line.startsWith("warning storage"));
  expect(found).toHaveLength(isReported ? 1 : 0);
});

test("the included store has no version, and is named if it is not ready", async () => {
  const store = { metadata: { name: "store-runtimes" }, spec: { replicas: 1, template: { spec: {} } }, status: {} };
  expect(await findings({ "/deployments": { items: [...installed("1.0.0").items, store] } })).toEqual([
    "BROKEN components: 0 of 1 replicas of the store-runtimes are ready",
  ]);
});

test("a missing RuntimeClass is reported even if the Runtime has no Pods", async () => {
  const runtime = {
    metadata: { namespace: "n", name: "untrusted" },
    spec: { template: { spec: { runtimeClassName: "gvisor" } } },
  };
  const cluster = { "/runtimes": { metadata: {}, items: [runtime] } };
  const missing = "BROKEN RuntimeClasses: RuntimeClass gvisor of Runtime n/untrusted does not exist";
  expect(await findings(cluster)).toContain(missing);
  expect(await findings({ ...cluster, "/runtimeclasses/gvisor": {} })).not.toContain(missing);
});

const listOf = (...items: object[]) => ({ metadata: {}, items });
const node = (name: string, labels = {}) => ({ metadata: { name, labels } });
const runtimeWith = (spec: object, container = {}) =>
  listOf({
    metadata: { namespace: "n", name: "bash" },
    spec: { template: { spec: { containers: [container] } }, ...spec },
    status: { conditions: [{ type: "Degraded", status: "True", reason: "PodsFailing" }] },
  });
const gateway = (annotations: object) =>
  listOf({
    metadata: { namespace: "n", annotations },
    spec: { template: { spec: { volumes: [{ name: "ports-key", secret: { secretName: "key" } }] } } },
    status: {},
  });

test.each<[string, typeof healthyCluster, typeof healthyCluster]>([
  [
    "blocks AKS upgrades",
    { "/nodes": listOf(node("aks-1", { "kubernetes.azure.com/cluster": "c" })) },
    { "/runtimes": runtimeWith({ disruptionBudget: { enabled: false } }) },
  ],
  [
    "GKE Autopilot evicts",
    { "/nodes": listOf(node("gk3-c-pool-1")) },
    { "/runtimes": runtimeWith({}, { resources: { requests: { "ephemeral-storage": "9Gi" } } }) },
  ],
  [
    "amd64 and arm64 nodes",
    { "/nodes": listOf(...["amd64", "arm64"].map((arch) => node(arch, { "kubernetes.io/arch": arch }))) },
    { "/runtimes": runtimeWith({ template: { spec: { nodeSelector: { "kubernetes.io/arch": "amd64" } } } }) },
  ],
  [
    "every Google account",
    {
      "/version": { gitVersion: "v1.34.1-gke.1", minor: "34" },
      "/rolebindings": listOf({ subjects: [{ name: "system:authenticated" }] }),
    },
    { "/rolebindings": listOf({ subjects: [{ name: "team" }] }) },
  ],
  [
    "AmazonEKSEditPolicy",
    {
      "/version": { gitVersion: "v1.34.1-eks-1", minor: "34" },
      "/clusterroles": listOf({ metadata: { name: "kruntimes-edit" } }),
    },
    { "/rolebindings": listOf({ roleRef: { name: "kruntimes-edit" } }) },
  ],
  [
    "replaces the key",
    { "/deployments": gateway({}), "/secrets/key": { metadata: { labels: { [labels.partOf]: "kruntimes" } } } },
    { "/deployments": gateway({ "meta.helm.sh/release-name": "kruntimes" }) },
  ],
])("a restriction of a platform is reported until it is fixed: %s", async (text, restriction, fix) => {
  const cluster = {
    "/runtimes": runtimeWith({}),
    "/rolebindings": listOf(),
    "/clusterrolebindings": listOf(),
    ...restriction,
  };
  expect((await findings(cluster)).join()).toContain(text);
  expect((await findings({ ...cluster, ...fix })).join()).not.toContain(text);
});

const webhookLabels = { [labels.component]: "webhook" };
const replicaOn = (nodeName: string, metadata = {}) => ({
  metadata: { namespace: "kruntimes", labels: webhookLabels, ...metadata },
  spec: {
    containers: [],
    nodeName,
    nodeSelector: { pool: "system" },
    tolerations: [{ key: "dedicated", operator: "Exists" }],
  },
  status: { conditions: [{ type: "Ready", status: "True" }] },
});
const poolNode = (name: string, taint?: string, pool = "system") => ({
  metadata: { name, labels: { pool } },
  spec: { taints: taint === undefined ? [] : [{ key: taint, effect: "NoSchedule" }] },
});
const colocated = [replicaOn("n1"), replicaOn("n1")];

test.each<[string, object[], object[], boolean]>([
  ["share a node beside a free node", colocated, [poolNode("n2")], true],
  ["share a node beside a node whose taint they tolerate", colocated, [poolNode("n2", "dedicated")], true],
  [
    "share a node, apart from a deleted one",
    [...colocated, replicaOn("n2", { deletionTimestamp: "" })],
    [poolNode("n2")],
    true,
  ],
  ["are on two nodes", [replicaOn("n1"), replicaOn("n2")], [poolNode("n2")], false],
  ["share the only node", colocated, [], false],
  ["share the only worker node", colocated, [poolNode("n2", "node-role.kubernetes.io/control-plane")], false],
  ["share the only node that they select", colocated, [poolNode("n2", undefined, "gpu")], false],
])("replicas that %s", async (_, pods, otherNodes, isReported) => {
  const webhook = {
    metadata: { name: "kruntimes-webhook", namespace: "kruntimes", labels: webhookLabels },
    spec: { replicas: 2, template: { metadata: { labels: webhookLabels }, spec: {} } },
    status: { readyReplicas: 2 },
  };
  const found = await findings({
    "/deployments": { items: [webhook] },
    "/api/v1/pods": listOf(...pods),
    "/api/v1/nodes": listOf(poolNode("n1"), ...otherNodes),
  });
  const expected = expect.stringContaining("warning spread: all 2 replicas of the webhook are on node n1");
  expect(found.filter((line) => line.includes(" spread: "))).toEqual(isReported ? [expected] : []);
});
