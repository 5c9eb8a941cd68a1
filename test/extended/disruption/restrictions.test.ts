/**
 * Reproduces the restrictions of managed clusters with policies and quotas, and applies the settings that the manual
 * recommends.
 */
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, inject, test } from "vitest";
import { parseAllDocuments } from "yaml";
import { aggregatedCallPath } from "#api/functions/api.ts";
import { annotations, apiVersion, labels } from "#api/labels.ts";
import { runs, runtimes } from "#api/resources.ts";
import { leases, networkPolicies } from "#kube/builtin.ts";
import {
  bashRun,
  bashRuntime,
  installPlatform,
  platformNamespace,
  podSpec,
  podsOf,
  readyPods,
  release,
  small,
} from "#test/cluster/platform.ts";
import { adminClient, apply, attempt, helm, image, kubectl, testNamespace, until } from "#test/cluster/support.ts";
import { onRuns, tokenWith } from "#test/cluster/users.ts";
import { claimOf, volumeFor } from "#test/cluster/volumes.ts";
import { krtInProcess } from "#test/integration/support/krt-in-process.ts";
import { stableJson } from "#util/json.ts";

const admin = adminClient();
const polling = { timeout: 90_000, interval: 500 };
const cleanup = new AsyncDisposableStack();
const previousUid = "11111111-2222-3333-4444-555555555555";
const html = '<A href="/x">x</A>';
let namespace: string;

const doctor = async () => (await krtInProcess(inject("kubeconfig"), ["doctor", "-n", namespace])).out;
const patchRuntime = (spec: object) => admin.of(runtimes).patch({ namespace, name: "bash" }, { spec });
const render = (...args: string[]) =>
  helm(["template", release, "charts/kruntimes", "-n", platformNamespace, "--kube-version=1.34.0", ...args]);

/** Installs a policy that applies to this test's namespace and to cluster-scoped objects. */
async function enforce(apiGroup: string, resource: string, expression: string, message: string): Promise<void> {
  const name = `${namespace}-${resource}`;
  const common = {
    apiVersion: "admissionregistration.k8s.io/v1",
    metadata: { name, labels: { "kruntimes.io/test": "true" } },
  };
  const matchConstraints = {
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": namespace } },
    resourceRules: [
      { apiGroups: [apiGroup], apiVersions: ["v1"], operations: ["CREATE", "UPDATE"], resources: [resource] },
    ],
  };
  const objects = [
    {
      ...common,
      kind: "ValidatingAdmissionPolicy",
      spec: { matchConstraints, validations: [{ expression, message, reason: "Forbidden" }] },
    },
    { ...common, kind: "ValidatingAdmissionPolicyBinding", spec: { policyName: name, validationActions: ["Deny"] } },
  ];
  await apply(objects);
  cleanup.defer(async () => void (await kubectl(["delete", objects.map(({ kind }) => kind).join(), name])));
}

beforeAll(async () => {
  await installPlatform();
  // This also restores the namespace's Pod Security level. A deleted policy stays in effect for a moment.
  cleanup.defer(() => installPlatform().catch(() => installPlatform()));
  namespace = cleanup.use(await testNamespace("restrictions")).name;
  await apply([claimOf(namespace, "artifacts", cleanup.use(await volumeFor(namespace, "artifacts")))]);
  await kubectl(["create", "quota", "cpu", "--hard=limits.cpu=20", "-n", namespace]);
  await enforce("policy", "poddisruptionbudgets", "object.spec.maxUnavailable != 0", "maxUnavailable is 0");
  const hasProbes = "object.spec.containers.all(c, has(c.readinessProbe) && has(c.livenessProbe))";
  await enforce("", "pods", hasProbes, "a container has no readinessProbe or livenessProbe");
  const omitsEveryone = "!has(object.subjects) || object.subjects.all(s, s.name != 'system:authenticated')";
  await enforce("rbac.authorization.k8s.io", "clusterrolebindings", omitsEveryone, "rbac-binding-limitation");
});
afterAll(() => cleanup.disposeAsync());

test("GKE's restriction rejects the default binding, and krt doctor names the value to set", async () => {
  await expect.poll(doctor, polling).toMatch(/bindings: .*rbac-binding-limitation\n.*rbac.clientSubjects/);
  const input = await render("--show-only=templates/run-extension-api/function-calls.yaml");
  const { stderr } = await attempt("kubectl", ["create", "--dry-run=server", "-f", "-"], { input });
  expect(stderr).toContain("rbac-binding-limitation");
});

test("krt doctor names the setting for required probes, a CPU quota and a rejected budget", async () => {
  const resources = { ...small, limits: { ...small.limits, cpu: "2" } };
  const common = { image: image("kruntimes-python"), imagePullPolicy: "IfNotPresent", resources };
  // This container only has the name of Istio's sidecar.
  const sidecar = {
    name: "istio-proxy",
    restartPolicy: "Always",
    command: ["sh", "-c", "trap exit TERM; sleep infinity & wait"],
  };
  const spec = podSpec({ initContainers: [{ ...common, ...sidecar }], containers: [{ name: "runtime", ...common }] });
  const artifactStore = { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } } as const;
  const runtime = bashRuntime(namespace, { template: { spec }, artifactStore });
  const input = JSON.stringify({
    ...runtime,
    metadata: { ...runtime.metadata, labels: { [labels.restoreName]: "drill" } },
  });
  await kubectl(["apply", "--server-side", "--field-manager=helm", "-f", "-"], { input });

  await expect.poll(doctor, polling).toContain("Set spec.defaultProbes to true");
  await patchRuntime({ defaultProbes: true });
  await expect.poll(doctor, polling).toContain("Set spec.agent.resources.limits.cpu");
  await patchRuntime({ agent: { resources: { limits: { cpu: "2" } } } });
  await readyPods(admin, namespace, "bash", 1);
  await expect.poll(doctor, polling).toMatch(/warning Runtimes: .*\n +Allow the budget/);
  await patchRuntime({ disruptionBudget: { enabled: false } });
  await expect.poll(doctor, polling).toContain("Runtimes: 1 available");
  expect(await doctor()).toMatch(/istio.enabled=true.*restore.previousClusters/s);
});

test("the values for GKE, EKS, Istio and a restore work together", async () => {
  await kubectl([
    "label",
    "--overwrite",
    "namespace",
    platformNamespace,
    "pod-security.kubernetes.io/enforce=privileged",
  ]);
  const onHost = (port: number) => ({ replicas: 1, hostNetwork: { enabled: true, port, metricsPort: port + 1 } });
  const input = JSON.stringify({
    rbac: { clientSubjects: [{ kind: "User", name: "caller" }] },
    istio: { enabled: true },
    restore: { previousClusters: [{ uid: previousUid }] },
    controller: { artifactSweepInterval: "5s" },
    webhook: onHost(19443),
    runExtensionAPI: onHost(18443),
  });
  await helm(["upgrade", release, "charts/kruntimes", "-n", platformNamespace, "--reuse-values", "-f", "-", "--wait"], {
    input,
  });
  const excludedPorts = async () =>
    (await podsOf(admin, namespace, "bash")).map(
      ({ metadata }) => metadata.annotations?.[annotations.istioExcludedPorts],
    );
  await expect.poll(excludedPorts, polling).toEqual(["10843,10845"]);
  await expect.poll(doctor, polling).not.toMatch(/BROKEN|unknown|bindings:|Istio:|restored data:/);
  const policy = await admin.of(networkPolicies).get({ namespace, name: "runtime-bash" });
  expect(policy).toHaveProperty("spec.ingress.1", { ports: [{ port: 10845, protocol: "TCP" }] });
});

test("editors and the listed subjects call a function through the host network, and get its HTML unchanged", async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), "krt-page-"));
  const handler = `def handle(event, context):\n    return context.response('${html}', content_type="text/html")\n`;
  await writeFile(join(folder.path, "main.py"), handler);
  const deploy = ["function", "deploy", folder.path, "--name", "page", "--runtime", "bash", "-n", namespace];
  expect(await krtInProcess(inject("kubeconfig"), deploy)).toMatchObject({ code: 0 });
  await kubectl(["create", "rolebinding", "edit", "--clusterrole=edit", "--user=editor", "-n", namespace]);
  for (const user of ["caller", "unlisted"]) await tokenWith(namespace, user, [onRuns("call")]);
  const call = (user: string) =>
    kubectl(["create", "--raw", aggregatedCallPath(namespace, "page"), "-f", "-", `--as=${user}`], { input: "{}" });
  for (const user of ["editor", "caller"]) await expect.poll(() => call(user), polling).toBe(html);
  await expect(call("unlisted")).rejects.toThrow("runs/proxy");
});

test("a restored Run is rejected, and an agent knows the previous clusters", async () => {
  const { metadata, spec } = bashRun(namespace, "restored", "true");
  const restored = { metadata: { ...metadata, labels: { [labels.restoreName]: "drill" } }, spec };
  await expect(admin.of(runs).create(restored)).rejects.toThrow("cannot be restored from a backup");

  const [pod] = await podsOf(admin, namespace, "bash");
  expect(JSON.stringify(pod)).toContain(`--previous-clusters=${previousUid}:read`);
  const ref = { namespace, name: "runtime-bash-sweep" };
  await until(admin, leases, ref, ({ spec }) => spec?.holderIdentity === pod?.metadata.name);
});

test("krt doctor names autoscalers that cannot work", async () => {
  const autoscaler = (kind: string, name: string) => ({
    apiVersion: "autoscaling/v2",
    kind: "HorizontalPodAutoscaler",
    metadata: { namespace, name },
    spec: { scaleTargetRef: { apiVersion, kind, name }, maxReplicas: 2 },
  });
  await apply([autoscaler("Runtime", "bash"), autoscaler("Function", "page")]);
  expect(await doctor()).toMatch(/helm both set the replicas of Runtime bash.*Function page are Runs.*AverageValue/s);
});

test("with every component and the GitOps values, Services have unique selectors and renderings are identical", async () => {
  const values = [
    "webhook.tls.source=cert-manager,console.enabled=true,console.session.existingSecret=a",
    "gateway.enabled=true,gateway.e2b.enabled=true,gateway.ports.domain=example.net,gateway.ports.signingKey.existingSecret=b",
  ];
  const args = ["--set", values.join(), "--set=crds.install=false", "--set-json=rbac.clientSubjects=[]"];
  const rendered = await render(...args);
  expect(await render(...args)).toBe(rendered);
  const objects = parseAllDocuments(rendered).map((document) => document.toJS() ?? {});
  expect(JSON.stringify(objects.map(({ subjects }) => subjects))).not.toContain("system:authenticated");
  const selectors = objects.filter(({ kind }) => kind === "Service").map(({ spec }) => spec.selector);
  expect(new Set(selectors.map((selector) => stableJson(selector))).size).toBe(selectors.length);
  const podLabels = objects
    .filter(({ kind }) => kind === "Deployment")
    .map(({ spec }) => spec.template.metadata.labels);
  for (const selector of selectors) expect(podLabels).toContainEqual(expect.objectContaining(selector));
});
