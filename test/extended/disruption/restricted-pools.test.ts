/**
 * Tests pools on a full node, under quotas and admission policies, and after a restore. It runs alone because it fills
 * a node.
 */
import { beforeAll, expect, test } from "vitest";
import type { Runtime, RuntimeSpec } from "#api/kinds/runtime.ts";
import { wholeNumber } from "#api/kubernetes/quantity.ts";
import { annotations, labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { runs, runtimes } from "#api/resources.ts";
import { findCondition, isTrue } from "#api/status/conditions.ts";
import { pods, serviceAccounts } from "#kube/builtin.ts";
import { held, releaseHeld } from "#test/cluster/inside.ts";
import {
  bashRun,
  bashRuntime,
  finished,
  installPlatform,
  podSpec,
  podsOf,
  readyRuntime,
  small,
} from "#test/cluster/platform.ts";
import {
  adminClient,
  apply,
  attempt,
  image,
  kubectl,
  testNamespace,
  until,
  untilDeleted,
} from "#test/cluster/support.ts";
import { claimOf, volumeFor } from "#test/cluster/volumes.ts";

beforeAll(() => installPlatform());

const polling = { timeout: 120_000, interval: 500 };
const templateOf = (container: object, pod: object = {}) => ({
  spec: podSpec({
    ...pod,
    containers: [{ name: "runtime", image: image("kruntimes-bash"), imagePullPolicy: "IfNotPresent", ...container }],
  }),
});
const patch = (namespace: string, spec: Partial<RuntimeSpec>) =>
  adminClient().of(runtimes).patch({ name: "bash", namespace }, { spec });
const untilRuntime = (namespace: string, holds: (status: Runtime["status"]) => boolean) =>
  until(
    adminClient(),
    runtimes,
    { name: "bash", namespace },
    ({ metadata, status }) => status?.observedGeneration === metadata.generation && holds(status),
  );
const untilMessage = (namespace: string, type: string, message: RegExp) =>
  untilRuntime(namespace, (status) => message.test(findCondition(status?.conditions, type)?.message ?? ""));
const untilReady = (namespace: string) => untilRuntime(namespace, (status) => isTrue(status?.conditions, "Ready"));

/** Changes the template of a pool with one busy and one idle Pod, and no capacity for a third. */
async function expectRollout(namespace: string, resources: object, pod: object = {}): Promise<void> {
  const client = adminClient();
  const run = await client.of(runs).create(bashRun(namespace, "long", held));
  const name =
    (await until(client, runs, run.metadata, ({ status }) => status?.phase === "Running")).status?.assignedPod ?? "";
  const env = [{ name: "NEW", value: "yes" }];
  await patch(namespace, { template: templateOf({ resources, env }, pod) });
  await untilMessage(namespace, "Progressing", new RegExp(`^1 of 2 .* no capacity .* ${name} is held by Run long`));
  await releaseHeld({ namespace, name });
  expect((await finished(client, run)).status).toMatchObject({ phase: "Succeeded", attempt: 1 });
  await untilReady(namespace);
  expect((await podsOf(client, namespace, "bash")).map(({ spec }) => spec.containers[0]?.env)).toEqual([env, env]);
}

test.concurrent("a template change completes on a full node", async () => {
  await using namespace = await testNamespace("full");
  const [node] = JSON.parse(await kubectl(["get", "nodes", "-o", "json"])).items;
  // The other Pods request little or none of this resource, so exactly two Pods fit.
  const share = Math.ceil(0.34 * (wholeNumber(node.status.allocatable["ephemeral-storage"]) ?? 0));
  const resources = { requests: { "ephemeral-storage": String(share) } };
  const pod = { nodeSelector: { "kubernetes.io/hostname": node.metadata.labels["kubernetes.io/hostname"] } };
  await readyRuntime(
    adminClient(),
    bashRuntime(namespace.name, { replicas: 2, template: templateOf({ resources }, pod) }),
  );
  await expectRollout(namespace.name, resources, pod);
});

test.concurrent("a quota on CPU limits admits Pods whose agent has a limit, and a template change completes under it", async () => {
  await using namespace = await testNamespace("quota");
  await kubectl(["create", "quota", "cpu", "--hard=limits.cpu=4", "-n", namespace.name]);
  await kubectl(["wait", "quota/cpu", "--for=jsonpath={.status.used}", "-n", namespace.name]);
  const resources = { requests: small.requests, limits: { cpu: "1" } };
  await apply([bashRuntime(namespace.name, { replicas: 2, template: templateOf({ resources }) })]);
  await untilMessage(namespace.name, "Ready", /must specify limits.cpu.*spec.agent.resources/);
  await patch(namespace.name, { agent: { resources: { limits: { cpu: 1 } } } });
  await untilReady(namespace.name);
  await expectRollout(namespace.name, resources);
  await patch(namespace.name, { rollout: { maxUnavailable: "50%" } });
  for (const maxUnavailable of [-1, "many"])
    await expect(patch(namespace.name, { rollout: { maxUnavailable } })).rejects.toThrow("spec.rollout.maxUnavailable");
});

/** Rejects blocking budgets and containers without probes in one namespace, like the policies of Gatekeeper and AKS. */
const hardening = (name: string) => `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: { name: ${name} }
spec:
  matchConstraints:
    namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: ${name} } }
    resourceRules:
      - { apiGroups: ["", policy], apiVersions: [v1], operations: [CREATE], resources: [pods, poddisruptionbudgets] }
  validations:
    - expression: "!has(object.spec.maxUnavailable) || object.spec.maxUnavailable != 0"
      message: maxUnavailable must not be 0
    - expression: "!has(object.spec.containers) || object.spec.containers.all(c, has(c.readinessProbe) && has(c.livenessProbe))"
      message: a container has no readinessProbe or livenessProbe
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: { name: ${name} }
spec: { policyName: ${name}, validationActions: [Deny] }
`;

test.concurrent("a Runtime works under policies that reject its budget and require probes", async ({
  expect,
  onTestFinished,
}) => {
  await using namespace = await testNamespace("hardened");
  const { name } = namespace;
  const client = adminClient();
  await apply(hardening(name));
  onTestFinished(async () => void (await kubectl(["delete", "-f", "-"], { input: hardening(name) })));
  const trial = ["create", "pdb", "trial", "-n", name, "--selector=a=b", "--max-unavailable=0", "--dry-run=server"];
  await expect.poll(async () => (await attempt("kubectl", trial)).stderr, polling).toContain("must not be 0");

  await using volume = await volumeFor(name, "artifacts");
  await apply([
    claimOf(name, "artifacts", volume),
    bashRuntime(name, { artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } } }),
  ]);
  await untilMessage(name, "Ready", /set spec.defaultProbes to true/);
  await patch(name, { defaultProbes: true });
  await untilReady(name);
  await untilMessage(name, "Degraded", /maxUnavailable must not be 0.*spec.disruptionBudget.enabled/);
  const run = await client.of(runs).create(bashRun(name, "works", "true"));
  expect((await finished(client, run)).status?.phase).toBe("Succeeded");
  await patch(name, { disruptionBudget: { enabled: false } });
  await untilRuntime(name, (status) => !isTrue(status?.conditions, "Degraded"));

  await kubectl([
    "annotate",
    "runtime/bash",
    "-n",
    name,
    `${annotations.readUntil}=${new Date(Date.now() + 600_000).toISOString()}`,
  ]);
  const reader = async () =>
    (await podsOf(client, name, "bash")).find(({ metadata }) => metadata.labels?.[labels.templateHash] === "reader");
  await expect.poll(async () => (await reader())?.status?.containerStatuses?.[0]?.ready, polling).toBe(true);
});

test.concurrent("generated objects that are restored without their owners neither block the Runtime nor keep running", async ({
  expect,
}) => {
  await using namespace = await testNamespace("restored");
  const { name } = namespace;
  const client = adminClient();
  const [pod] = await readyRuntime(client, bashRuntime(name));
  const kinds = "serviceaccounts,pods,replicasets,networkpolicies,poddisruptionbudgets,rolebindings";
  const generated = async (): Promise<KubeObject[]> =>
    JSON.parse(await kubectl(["get", kinds, "-n", name, "-l", labels.runtime, "-o", "json"])).items;
  const backup = await generated();
  expect(backup.map(({ metadata }) => metadata.labels?.[labels.excludeFromBackup])).toEqual(Array(6).fill("true"));
  await kubectl(["delete", "runtime/bash", "-n", name]);
  await expect.poll(generated, polling).toEqual([]);

  await apply(
    backup.map(({ metadata: { name, labels = {} }, ...rest }) => ({
      ...rest,
      status: undefined,
      metadata: { name, labels },
    })),
    name,
  );
  const { metadata } = await client.of(runtimes).create(bashRuntime(name));
  await untilReady(name);
  await untilDeleted(client, pods, { namespace: name, name: pod?.metadata.name ?? "" });
  const account = await client.of(serviceAccounts).get({ namespace: name, name: "runtime-bash" });
  expect(account.metadata.ownerReferences?.[0]?.uid).toBe(metadata.uid);
  expect((await generated()).map((one) => one.metadata.ownerReferences !== undefined)).toEqual(Array(6).fill(true));

  await patch(name, { disruptionBudget: { enabled: false } });
  await expect.poll(() => kubectl(["get", "poddisruptionbudgets", "-n", name, "-o", "name"]), polling).toBe("");
});
