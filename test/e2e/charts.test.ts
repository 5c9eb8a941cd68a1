/** Tests what the charts render and reject. Most of these tests need only helm. */
import { X509Certificate } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { expect, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { installPlatform, platformNamespace, release } from "#test/cluster/platform.ts";
import { attempt, helm } from "#test/cluster/support.ts";

const charts = ["kruntimes", "kruntimes-runtimes"] as const;
type Chart = (typeof charts)[number];

const kubeVersion = ["--kube-version", "1.34.0"];

const render = (chart: Chart, values: object, extra: readonly string[] = kubeVersion) =>
  attempt(
    "helm",
    [
      "template",
      chart === "kruntimes" ? "kruntimes" : "runtimes",
      `charts/${chart}`,
      "-n",
      "platform",
      ...extra,
      "--values",
      "-",
    ],
    {
      input: JSON.stringify(values),
    },
  );

const existingSecretValues = {
  tls: {
    source: "secret",
    existingSecret: "mine",
    caBundle: "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
  },
};

/** Also provides the run-extension-api certificate. */
const bothSecretsValues = { webhook: existingSecretValues, runExtensionAPI: { tls: { existingSecret: "mine-too" } } };

/**
 * Values for each committed rendering, by name. CRDs and policies are omitted, because they are committed separately.
 */
const renderings: Record<string, { chart: Chart; values: object }> = {
  smallest: { chart: "kruntimes", values: bothSecretsValues },
  "cert-manager": {
    chart: "kruntimes",
    values: {
      webhook: { tls: { source: "cert-manager" } },
      console: { enabled: true, session: { existingSecret: "x" } },
      gateway: { enabled: true },
    },
  },
  everything: {
    chart: "kruntimes",
    values: {
      image: { repository: "example.com/kruntimes", digest: `sha256:${"0".repeat(64)}`, pullPolicy: "Always" },
      imagePullSecrets: ["registry"],
      fullnameOverride: "platform",
      scheduler: {
        replicas: 1,
        logLevel: "debug",
        podLabels: { team: "a" },
        podAnnotations: { note: "b" },
        nodeSelector: { "kubernetes.io/os": "linux" },
        tolerations: [{ key: "control-plane", operator: "Exists" }],
        affinity: { nodeAffinity: {} },
        topologySpreadConstraints: [{ maxSkew: 2, topologyKey: "rack", whenUnsatisfiable: "DoNotSchedule" }],
        priorityClassName: "system-cluster-critical",
        env: [{ name: "NODE_EXTRA_CA_CERTS", value: "/mnt/ca/ca.crt" }],
        volumes: [{ name: "ca", configMap: { name: "ca-bundle" } }],
        volumeMounts: [{ name: "ca", mountPath: "/mnt/ca" }],
        podSecurityContext: { runAsUser: 1000, fsGroup: null },
        securityContext: { readOnlyRootFilesystem: false },
      },
      controller: { jobWorkspaceTTL: "30m" },
      archive: { secretName: "database", clusterRetention: "24h", retention: "2160h" },
      webhook: { ...existingSecretValues, failurePolicy: "Ignore", clientCAConfigMap: "api-server-callers" },
      runExtensionAPI: {
        replicas: 3,
        priorityClassName: "",
        tls: { existingSecret: "logs", caBundle: existingSecretValues.tls.caBundle.replace("AAAA", "BBBB") },
      },
      console: {
        enabled: true,
        tls: { existingSecret: "console" },
        session: { existingSecret: "cookies" },
        oidc: {
          issuerURL: "https://id.example.com",
          clientID: "console",
          existingSecret: "sign-on",
          caConfigMap: "id-ca",
        },
      },
      gateway: {
        enabled: true,
        url: "https://runtimes.example.com",
        allowedOrigins: ["https://app.example.com", "http://localhost:5173"],
        tls: { existingSecret: "gateway", caBundle: existingSecretValues.tls.caBundle },
      },
      agent: { imagePullSecrets: ["registry"], resources: { requests: { cpu: "10m" } } },
      receiver: {
        namespaces: {
          shop: { workflows: ["build"], secretName: "hooks", tlsSecretName: "hooks-tls", acceptToken: true },
        },
      },
      deliveryLimits: { runsPerSecond: 50 },
      rbac: { aggregateToDefaultRoles: false },
      podDisruptionBudgets: { enabled: false },
      networkPolicies: { metricsFrom: [], apiServerFrom: [{ ipBlock: { cidr: "10.0.0.10/32" } }] },
      metrics: {
        serviceMonitor: { enabled: true, labels: { release: "prometheus" } },
        podMonitor: { enabled: true, labels: { release: "prometheus" } },
      },
    },
  },
  runtimes: { chart: "kruntimes-runtimes", values: { artifacts: { included: { existingSecret: "mine" } } } },
  "runtimes-included-store": {
    chart: "kruntimes-runtimes",
    values: {
      imageRegistry: "example.com/platform",
      imageTag: "1",
      podAnnotations: { "traffic.sidecar.istio.io/excludeInboundPorts": "10845" },
      nodeSelector: { "kubernetes.io/arch": "arm64" },
      artifacts: {
        included: {
          existingSecret: "mine",
          priorityClassName: "storage",
          podSecurityContext: { runAsUser: 1000680000, fsGroup: null },
          securityContext: { readOnlyRootFilesystem: false },
        },
      },
      runtimes: {
        bash: {
          replicas: null,
          podLabels: { team: "a" },
          defaultProbes: true,
          priorityClassName: "work",
          podSecurityContext: { runAsUser: 1000680000 },
          securityContext: { readOnlyRootFilesystem: true },
          agent: { env: [{ name: "A", value: "b" }], volumeMounts: [{ name: "ca", mountPath: "/etc/ca" }] },
          volumes: [{ name: "ca", configMap: { name: "ca-bundle" } }],
          volumeMounts: [{ name: "ca", mountPath: "/etc/ca", readOnly: true }],
          topologySpreadConstraints: [{ maxSkew: 1, topologyKey: "zone", whenUnsatisfiable: "ScheduleAnyway" }],
          rollout: { maxUnavailable: 0 },
          disruptionBudget: { enabled: false },
        },
        python: { image: { repository: "python", tag: "3" }, agent: { resources: { limits: { cpu: 1 } } } },
      },
    },
  },
  "runtimes-everything": {
    chart: "kruntimes-runtimes",
    values: {
      imagePullSecrets: ["registry"],
      artifacts: { enabled: true, storageClassName: "shared", chown: true },
      runtimes: {
        bash: {
          replicas: 0,
          autoscaling: { enabled: false },
          serviceAccount: { annotations: { "eks.amazonaws.com/role-arn": "arn:aws:iam::111122223333:role/artifacts" } },
          env: [{ name: "A", value: "b" }],
          nodeSelector: { disk: "ssd" },
          secrets: ["db"],
          configMaps: ["app"],
          egress: { apiServerCIDRs: ["10.0.0.10/32"], allow: [{ ports: [{ port: 53, protocol: "UDP" }] }] },
        },
        python: { enabled: false },
        node: {
          image: { repository: "node", tag: "24-slim" },
          runs: 8,
          workspace: { ephemeral: { volumeClaimTemplate: {} } },
        },
      },
    },
  },
};

test.each(Object.entries(renderings))("%s is rendered as committed", async (name, { chart, values }) => {
  const bare = chart === "kruntimes" ? { ...values, crds: { install: false }, policies: { enabled: false } } : values;
  const { stdout, stderr } = await render(chart, bare);
  expect(stderr).toBe("");
  for (const document of parseAllDocuments(stdout)) expect(document.errors).toEqual([]);
  await expect(stdout).toMatchFileSnapshot(`golden/${name}.txt`);
});

test.each([
  [{}, "http://store-runtimes.platform.svc:7070"],
  [{ enabled: true }, "Filesystem"],
  [{ enabled: true, s3: { bucket: "mine", endpoint: "https://s3.example.com" } }, "https://s3.example.com"],
  [{ enabled: true, included: { enabled: true } }, "http://store-runtimes.platform.svc:7070"],
  [{ enabled: true, included: { enabled: false } }, "Filesystem"],
  [{ included: { enabled: false } }, undefined],
])("with the artifacts values %j, the store is %s", async (artifacts, expected) => {
  const { stdout } = await render("kruntimes-runtimes", { artifacts });

  const objects = parseAllDocuments(stdout).map((document) => document.toJS());
  const { artifactStore } = objects.find((object) => object?.kind === "Runtime").spec;
  expect(artifactStore?.s3?.endpoint ?? artifactStore?.driver).toBe(expected);
  expect(stdout.includes("kind: Deployment")).toBe(expected?.includes("store-runtimes") ?? false);
});

test.each(["external", null])("`replicas: %s` leaves a Runtime to an external autoscaler", async (replicas) => {
  const defaults = parse(await readFile("charts/kruntimes-runtimes/values.yaml", "utf8"));
  const image = { repository: "example.com/tools", tag: "1" };
  const external = [...Object.keys(defaults.runtimes), "own"].map((name) => [
    name,
    { enabled: true, image, interpreter: "bash", replicas },
  ]);
  const runtimes = { ...Object.fromEntries(external), scaled: { image, interpreter: "bash" } };

  const { stdout } = await render("kruntimes-runtimes", { runtimes });

  const objects = parseAllDocuments(stdout).map((document) => document.toJS());
  const scaled = objects.filter((object) => object?.kind === "Runtime" && object.spec.autoscaling !== undefined);
  expect(scaled.map(({ metadata }) => metadata.name)).toEqual(["scaled"]);
  expect(objects.filter((object) => object?.kind === "Runtime" && "replicas" in object.spec)).toEqual([]);
});

test("`replicas` accepts no other string than `external`", async () => {
  const { stderr } = await render("kruntimes-runtimes", { runtimes: { bash: { replicas: "keda" } } });

  expect(stderr).toMatch(/replicas.*external/);
});

test("CRDs and policies are rendered in full, with the release's names filled in", async () => {
  const { stdout } = await render("kruntimes", bothSecretsValues);
  const objects = parseAllDocuments(stdout).map((document) => document.toJS());
  const named = (kind: string) =>
    objects.filter((object) => object?.kind === kind).map(({ metadata }) => metadata.name);
  expect(named("CustomResourceDefinition")).toHaveLength((await readdir("crds")).length);
  expect(named("ValidatingAdmissionPolicy")).toEqual(named("ValidatingAdmissionPolicyBinding"));
  expect(stdout).toContain("'system:serviceaccount:platform:kruntimes-controller'");
  expect(stdout).not.toMatch(/KRUNTIMES_[A-Z]/);
  for (const object of objects) {
    if (object?.kind !== "CustomResourceDefinition") continue;

    expect(object.metadata.annotations["helm.sh/resource-policy"]).toBe("keep");
  }
});

test("the agents' scrapers are those of the components, and need the PodMonitor", async () => {
  const metricsFrom = [{ podSelector: {} }, { namespaceSelector: {} }, { ipBlock: { cidr: "10.0.0.0/8" } }];
  const renderWith = async (enabled: boolean) =>
    (await render("kruntimes", { networkPolicies: { metricsFrom }, metrics: { podMonitor: { enabled } } })).stdout;

  const flag = /"--agent-metrics-from=.*"/.exec(await renderWith(true))?.[0] ?? "";
  expect(JSON.parse(JSON.parse(flag).split("=")[1])).toEqual([
    { podSelector: {}, namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": "platform" } } },
    ...metricsFrom.slice(1),
  ]);
  expect(await renderWith(false)).not.toMatch(/agent-metrics-from|PodMonitor/);
});

test("the longest possible release name produces valid Service names", async () => {
  const values = { fullnameOverride: "a".repeat(40), webhook: { tls: { source: "cert-manager" } } };
  const objects = parseAllDocuments((await render("kruntimes", values)).stdout).map((document) => document.toJS());
  const names = objects.filter((object) => object?.kind === "Service").map(({ metadata }) => metadata.name);
  expect(new Set(names).size).toBe(6);
  for (const name of names) expect(name).toMatch(/^[a-z]([-a-z0-9]{0,61}[a-z0-9])?$/);
});

test("the webhook and run-extension-api certificates share one CA, generated once per rendering", async () => {
  const { stdout } = await render("kruntimes", { crds: { install: false }, policies: { enabled: false } });
  const objects = parseAllDocuments(stdout).map((document) => document.toJS());
  const bundles = objects.flatMap((object) => [
    object?.spec?.caBundle,
    ...(object?.webhooks ?? []).map((one: { clientConfig: { caBundle: string } }) => one.clientConfig.caBundle),
    object?.type === "kubernetes.io/tls" ? (object.data["ca.crt"] ?? object.data["tls.crt"]) : undefined,
  ]);
  const found = bundles.filter((bundle) => bundle !== undefined);
  expect(found.length).toBe(29);
  expect(new Set(found).size).toBe(1);
  const ca = new X509Certificate(Buffer.from(found[0], "base64"));
  for (const component of ["webhook", "run-extension-api"]) {
    const { data } = objects.find((object) => object?.metadata?.name === `kruntimes-${component}-tls`);
    const leaf = new X509Certificate(Buffer.from(data["tls.crt"], "base64"));
    expect(leaf.verify(ca.publicKey)).toBe(true);
    expect(leaf.checkHost(`kruntimes-${component}.platform.svc`)).toBeDefined();
  }
});

test("the console has a cookie key of the required length, and no token", async () => {
  const { stdout } = await render("kruntimes", { console: { enabled: true } });
  const objects = parseAllDocuments(stdout).map((document) => document.toJS());
  const named = (kind: string, name: string) =>
    objects.find((object) => object?.kind === kind && object.metadata.name === name);
  expect(Buffer.from(named("Secret", "kruntimes-console-session").data.key, "base64")).toHaveLength(32);
  expect(named("Deployment", "kruntimes-console").spec.template.spec.automountServiceAccountToken).toBe(false);
  expect(JSON.stringify(objects.filter((object) => /Role/.test(object?.kind)))).not.toContain("kruntimes-console");
});

test("a new host name in gateway.url replaces the gateway's Pods, so that they serve its certificate", async () => {
  async function podTemplateFor(url: string): Promise<object> {
    const { stdout } = await render("kruntimes", { gateway: { enabled: true, url } });
    const objects = parseAllDocuments(stdout).map((document) => document.toJS());
    const isGateway = (object?: { kind: string; metadata: { name: string } }) =>
      object?.kind === "Deployment" && object.metadata.name === "kruntimes-gateway";
    return objects.find(isGateway).spec.template;
  }

  const template = await podTemplateFor("https://a.example.com");
  expect(await podTemplateFor("https://a.example.com")).toEqual(template);
  expect(await podTemplateFor("https://b.example.com")).not.toEqual(template);
});

test("the gateway publishes its address and CA to authenticated users, and cannot read logs or write anything", async () => {
  const { stdout } = await render("kruntimes", { gateway: { enabled: true }, runExtensionAPI: { enabled: false } });
  const objects = parseAllDocuments(stdout).map((document) => document.toJS());
  const named = (kind: string, name: string) =>
    objects.find((object) => object?.kind === kind && object.metadata.name === name);
  const { data } = named("ConfigMap", "kruntimes-gateway");
  expect(data.url).toBe("https://kruntimes-gateway.platform.svc");
  const leaf = new X509Certificate(Buffer.from(named("Secret", "kruntimes-gateway-tls").data["tls.crt"], "base64"));
  expect(leaf.verify(new X509Certificate(data["ca.crt"]).publicKey)).toBe(true);
  const { rules } = named("ClusterRole", "kruntimes-gateway");
  const permissions = rules.flatMap(({ resources, verbs }: { resources: string[]; verbs: string[] }) =>
    resources.map((resource) => `${resource}: ${verbs.join(" ")}`),
  );
  expect(permissions).toEqual([
    "runs: get list watch",
    "functions: get list watch",
    "tokenreviews: create",
    "subjectaccessreviews: create",
  ]);
  expect((await render("kruntimes", { policies: { enabled: false } })).stdout).not.toMatch(/name: \S*gateway/);
});

test("port URLs get a Service, an open port, a wildcard certificate, and one key for both of their issuers", async () => {
  const gateway = { enabled: true, ports: { domain: "sandbox.example.net:8444" } };
  const { stdout } = await render("kruntimes", { gateway, crds: { install: false }, policies: { enabled: false } });
  const objects = parseAllDocuments(stdout).map((document) => document.toJS());
  const named = (kind: string, name: string) =>
    objects.find((object) => object?.kind === kind && object.metadata.name === `kruntimes-${name}`);
  const leaf = new X509Certificate(Buffer.from(named("Secret", "gateway-ports-tls").data["tls.crt"], "base64"));
  expect(leaf.checkHost("8000-a.sandbox.example.net")).toBeDefined();
  expect(named("Service", "gateway-ports").spec.selector).toMatchObject(named("Service", "gateway").spec.selector);
  expect(named("NetworkPolicy", "gateway").spec.ingress).toContainEqual({ ports: [{ port: 8444, protocol: "TCP" }] });
  expect(Buffer.from(named("Secret", "gateway-ports-key").data.key, "base64")).toHaveLength(32);
  for (const component of ["gateway", "run-extension-api"]) {
    const { containers, volumes } = named("Deployment", component).spec.template.spec;
    expect(containers[0].args).toContain("--ports-domain=sandbox.example.net:8444");
    expect(volumes).toContainEqual({ name: "ports-key", secret: { secretName: "kruntimes-gateway-ports-key" } });
  }
});

test.each([
  [{}, { "e2b.url": "https://kruntimes-gateway-e2b.platform.svc" }, "kruntimes-gateway-e2b.platform.svc"],
  [{ url: "https://e2b.example.net" }, { "e2b.url": "https://e2b.example.net" }, "e2b.example.net"],
  [{ domain: "e2b.example.net:8445" }, { "e2b.domain": "e2b.example.net:8445" }, "api.e2b.example.net"],
])(
  "the E2B-compatible API with %j is published with a matching certificate, and adds only the permission to resume",
  async (values, published, host) => {
    const objectsWith = async (e2b: object) => {
      const { stdout } = await render("kruntimes", {
        gateway: { enabled: true, e2b },
        crds: { install: false },
        policies: { enabled: false },
      });
      return parseAllDocuments(stdout).map((document) => document.toJS());
    };

    const objects = await objectsWith({ enabled: true, ...values });
    const named = (kind: string, name: string) =>
      objects.find((object) => object?.kind === kind && object.metadata.name === `kruntimes-${name}`);
    const { data } = named("ConfigMap", "gateway");
    expect(data).toMatchObject(published);
    const leaf = new X509Certificate(Buffer.from(named("Secret", "gateway-e2b-tls").data["tls.crt"], "base64"));
    expect(leaf.checkHost(host)).toBeDefined();
    expect(leaf.verify(new X509Certificate(data[data["e2b.caKey"]]).publicKey)).toBe(true);
    expect(named("Service", "gateway-e2b").spec.selector).toMatchObject(named("Service", "gateway").spec.selector);
    expect(named("NetworkPolicy", "gateway").spec.ingress).toContainEqual({ ports: [{ port: 8445, protocol: "TCP" }] });
    expect(Buffer.from(named("Secret", "gateway-ports-key").data.key, "base64")).toHaveLength(32);
    expect(named("Deployment", "gateway").spec.template.spec.containers[0].args).toEqual(
      expect.arrayContaining([
        "--e2b-isolation=Pod",
        "--e2b-public-ports=false",
        "--e2b-templates=base=python,code-interpreter-v1=python-data",
      ]),
    );
    const [added] = named("ClusterRole", "gateway").rules.splice(1, 1);
    expect(added).toEqual({ apiGroups: ["kruntimes.io"], resources: ["runs"], verbs: ["patch"] });
    expect(named("ValidatingAdmissionPolicyBinding", "gateway-resume").spec.validationActions).toEqual(["Deny"]);
    const isRbac = (object: { kind?: string } | null) => /Role/.test(object?.kind ?? "");
    expect(objects.filter(isRbac)).toEqual((await objectsWith({})).filter(isRbac));
  },
);

test("runExtensionAPI.enabled=false omits all of its resources", async () => {
  const { stdout } = await render("kruntimes", { webhook: existingSecretValues, runExtensionAPI: { enabled: false } });
  expect(stdout).not.toMatch(/name: \S*run-extension-api|kind: APIService/);
});

const rejections: Record<string, { chart: Chart; values: object; message: string; extra?: readonly string[] }> = {
  "a misspelled value": {
    chart: "kruntimes",
    values: { scheduler: { replica: 2 } },
    message: "at '/scheduler': additional properties 'replica' not allowed",
  },
  "a domain for port URLs without the gateway": {
    chart: "kruntimes",
    values: { gateway: { ports: { domain: "sandbox.example.net" } } },
    message: "set gateway.enabled=true",
  },
  "the E2B-compatible API without the gateway": {
    chart: "kruntimes",
    values: { gateway: { e2b: { enabled: true } } },
    message: "set gateway.enabled=true",
  },
  "both a domain and a URL for the E2B-compatible API": {
    chart: "kruntimes",
    values: { gateway: { enabled: true, e2b: { enabled: true, domain: "example.net", url: "https://example.net" } } },
    message: "remove the URL",
  },
  "two artifact stores": {
    chart: "kruntimes-runtimes",
    values: { artifacts: { included: { enabled: true }, s3: { bucket: "artifacts" } } },
    message: "artifacts.s3 is set, but the release uses the included store",
  },
  "a bucket that would be ignored": {
    chart: "kruntimes-runtimes",
    values: { artifacts: { s3: { bucket: "artifacts" } } },
    message: "set artifacts.enabled=true",
  },
  "two workspace volumes": {
    chart: "kruntimes-runtimes",
    values: { runtimes: { mine: { image: { repository: "x" }, workspace: { ephemeral: {}, hostPath: {} } } } },
    message: "at '/runtimes/mine/workspace'",
  },
  "an egress policy without the API server": {
    chart: "kruntimes-runtimes",
    values: { runtimes: { bash: { egress: { allow: [{ ports: [{ port: 53 }] }] } } } },
    message: "runtimes.bash.egress.apiServerCIDRs is empty",
  },
  "an egress policy that blocks the bucket": {
    chart: "kruntimes-runtimes",
    values: {
      artifacts: { enabled: true, s3: { bucket: "artifacts" } },
      runtimes: { bash: { egress: { apiServerCIDRs: ["10.0.0.10/32"] } } },
    },
    message: "runtimes.bash.egress.allow is empty",
  },
  "no replicas": {
    chart: "kruntimes",
    values: { webhook: { replicas: 0 } },
    message: "at '/webhook/replicas': minimum",
  },
  "an unknown source of the certificate": {
    chart: "kruntimes",
    values: { webhook: { tls: { source: "vault" } } },
    message: "at '/webhook/tls/source': value must be one of 'chart', 'secret', 'cert-manager'",
  },
  "a Secret without its authority": {
    chart: "kruntimes",
    values: { webhook: { tls: { source: "secret", existingSecret: "mine" } } },
    message: "at '/webhook/tls/caBundle'",
  },
  "a Secret for the webhook and none for the run-extension-api": {
    chart: "kruntimes",
    values: { webhook: existingSecretValues },
    message: "runExtensionAPI.tls.existingSecret is required",
  },
  "a Secret for the webhook and none for the console": {
    chart: "kruntimes",
    values: { ...bothSecretsValues, console: { enabled: true } },
    message: "console.tls.existingSecret is required",
  },
  "single sign-on without a client": {
    chart: "kruntimes",
    values: { console: { enabled: true, oidc: { issuerURL: "https://id.example.com" } } },
    message: "console.oidc.clientID is required",
  },
  "a Secret for the webhook and none for the gateway": {
    chart: "kruntimes",
    values: { ...bothSecretsValues, gateway: { enabled: true } },
    message: "gateway.tls.existingSecret is required",
  },
  "an address of the gateway without TLS": {
    chart: "kruntimes",
    values: { gateway: { url: "http://runtimes.example.com" } },
    message: "at '/gateway/url'",
  },
  "a TTL without a unit": {
    chart: "kruntimes",
    values: { controller: { jobWorkspaceTTL: "90" } },
    message: "at '/controller/jobWorkspaceTTL'",
  },
  "a Runtime with a name that is too long": {
    chart: "kruntimes-runtimes",
    values: { runtimes: { ["a".repeat(41)]: { image: { repository: "x" } } } },
    message: "invalid propertyName",
  },
  "a Runtime without an image": {
    chart: "kruntimes-runtimes",
    values: { runtimes: { mine: {} } },
    message: "missing property 'image'",
  },
  "a Secret that was not requested": {
    chart: "kruntimes",
    values: { webhook: { tls: { existingSecret: "mine" } } },
    message: "webhook.tls.existingSecret is set, but webhook.tls.source is chart: set the source to secret",
  },
  "an authority beside cert-manager": {
    chart: "kruntimes",
    values: { webhook: { tls: { source: "cert-manager", caBundle: existingSecretValues.tls.caBundle } } },
    message: "webhook.tls.caBundle is set, but webhook.tls.source is cert-manager",
  },
  "an issuer without cert-manager": {
    chart: "kruntimes",
    values: { webhook: { tls: { issuerRef: { name: "mine" } } } },
    message: "webhook.tls.issuerRef is set, but webhook.tls.source is chart: set the source to cert-manager",
  },
  "a Secret for one part only": {
    chart: "kruntimes",
    values: { runExtensionAPI: { tls: { existingSecret: "mine" } } },
    message: "runExtensionAPI.tls is set, but webhook.tls.source is chart: set the source to secret",
  },
  "an issuer without a name": {
    chart: "kruntimes",
    values: { webhook: { tls: { source: "cert-manager", issuerRef: { kind: "ClusterIssuer" } } } },
    message: "webhook.tls.issuerRef has no name",
  },
  "Kubernetes 1.31": {
    chart: "kruntimes",
    values: {},
    extra: ["--kube-version", "1.31.9"],
    message: "chart requires kubeVersion: >=1.32.0-0 which is incompatible with Kubernetes v1.31.9",
  },
};

test.each(Object.entries(rejections))(
  "%s is rejected with a clear message",
  async (_, { chart, values, message, extra }) => {
    const { code, stderr } = await render(chart, values, extra);
    expect(code).toBe(1);
    expect(stderr).toContain(message);
  },
);

test.each(charts)("helm lint finds nothing wrong with %s", async (chart) => {
  expect(await helm(["lint", "--strict", `charts/${chart}`, ...kubeVersion])).toContain("0 chart(s) failed");
});

test.each(charts)("the version of %s matches the package", async (chart) => {
  const { version, appVersion } = parse(await readFile(`charts/${chart}/Chart.yaml`, "utf8"));
  const manifest = JSON.parse(await readFile("package.json", "utf8"));
  expect([version, appVersion]).toEqual([manifest.version, manifest.version]);
});

interface Rendered {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly selector?: { readonly matchLabels?: Readonly<Record<string, string>> };
    readonly template?: {
      readonly metadata: { readonly labels: Readonly<Record<string, string>> };
      readonly spec: {
        readonly topologySpreadConstraints?: readonly unknown[];
        readonly containers: readonly { readonly resources?: { requests?: object; limits?: object } }[];
      };
    };
  };
}

test("every Deployment has a disruption budget, is spread, and requests resources", async () => {
  const { stdout } = await render("kruntimes", bothSecretsValues);
  const objects = parseAllDocuments(stdout).flatMap((document) => (document.toJS() ?? []) as Rendered);
  const budgets = objects.filter(({ kind }) => kind === "PodDisruptionBudget");
  const deployments = objects.filter(({ kind }) => kind === "Deployment");
  expect(deployments.length).toBeGreaterThanOrEqual(4);
  for (const { metadata, spec } of deployments) {
    const { metadata: pod, spec: content } = spec.template ?? {};
    const own = budgets.filter(({ spec: { selector } }) =>
      Object.entries(selector?.matchLabels ?? { none: "" }).every(([key, value]) => pod?.labels[key] === value),
    );
    expect(own, metadata.name).toHaveLength(1);
    expect(content?.topologySpreadConstraints, metadata.name).not.toEqual([]);
    for (const { resources } of content?.containers ?? []) {
      expect(resources, metadata.name).toMatchObject({
        requests: { cpu: expect.anything(), memory: expect.anything() },
        limits: { memory: expect.anything() },
      });
    }
  }
});

test("installation fails before changing anything if cert-manager is required but missing", async () => {
  const { stderr } = await attempt("kubectl", ["get", "crd", "certificates.cert-manager.io"]);
  if (!stderr.includes("NotFound")) return; // an external cluster may have cert-manager

  await installPlatform();
  const args = ["upgrade", release, "charts/kruntimes", "-n", platformNamespace, "--dry-run=server"];
  const rejected = await attempt("helm", [...args, "--set", "webhook.tls.source=cert-manager"]);
  expect(rejected.code).toBe(1);
  expect(rejected.stderr).toMatch(/no matches for kind "(Certificate|Issuer)" in version "cert-manager.io\/v1"/);
  expect(rejected.stderr).toContain("ensure CRDs are installed first");
});

test.each([
  [{}, ["/submitter", "/reuse", "/trim"]],
  [{ trimRuns: false }, ["/submitter", "/reuse"]],
  [{ clientCAConfigMap: "ca" }, []],
  [{ clientCAConfigMap: "ca", trimRuns: true }, ["/submitter", "/reuse", "/trim"]],
])("with the webhook values %j, the mutating webhooks are %j", async (webhook, paths) => {
  const { code, stdout } = await render("kruntimes", { webhook });
  expect(code).toBe(0);
  expect(stdout.includes("kind: MutatingWebhookConfiguration")).toBe(paths.length > 0);
  expect([...new Set(stdout.match(/(?<=path: )\/(submitter|reuse|trim)$/gm))]).toEqual(paths);
});

test.each([
  [{}, {}, 660],
  [{ bash: { drainTimeout: "1h30m", terminationGracePeriod: "1500ms" } }, {}, 10_862],
  [{ bash: { drainTimeout: "1h", enabled: false } }, {}, 660],
  [{ bash: { drainTimeout: "1h" } }, { shutdownSeconds: 90 }, 90],
])(
  "with the Runtimes %j and %j, the included store can delay its shutdown by %i seconds",
  async (runtimes, store, seconds) => {
    const artifacts = { included: store };
    const { stdout } = await render("kruntimes-runtimes", { runtimes, artifacts });
    expect(stdout).toContain(`terminationGracePeriodSeconds: ${seconds}\n`);
  },
);
