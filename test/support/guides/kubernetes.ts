/** The commands of the guides that need Kubernetes, and the commands that other checks cover. */
import { type BlockSelector, type BlockTest, save, serving } from "./blocks.ts";

/** The names that the test cluster uses in place of the names in the guides. */
export interface Installation {
  readonly release: string;
  readonly platformNamespace: string;
  /** A namespace with a Runtime named `bash`. */
  readonly namespace: string;
}

/** Returns the tests in the order in which they must run. */
export function kubernetesBlockTests({ release, platformNamespace, namespace }: Installation): BlockTest[] {
  const inRelease = (block: string) =>
    block
      .replace("upgrade kruntimes ", `upgrade ${release} `)
      .replace(/--namespace kruntimes\b/, `--namespace ${platformNamespace}`);
  const stuckRun = {
    apiVersion: "kruntimes.io/v1alpha1",
    kind: "Run",
    metadata: { name: "stuck" },
    spec: { runtime: "missing", source: { inline: "true" } },
  };
  const auditEvent = {
    user: { username: "somebody" },
    annotations: { "kruntimes-runs-status/against-the-rules": "Pending to Cancelled" },
  };
  return [
    {
      page: "docs/operations/troubleshooting.md",
      contains: "krt doctor",
      replace: { "krt ": `krt -n ${namespace} `, NAME: "explained" },
      script: (block) => `krt -n ${namespace} run --name explained -- true\n${block}`,
      output: "...Succeeded...",
    },
    {
      page: "README.md",
      contains: "kubectl apply",
      replace: { "kubectl ": `kubectl -n ${namespace} ` },
      output: ".../greeting created\n.../greeting condition met\nHELLO, WORLD",
    },
    {
      page: "docs/operations/troubleshooting.md",
      contains: "get lease",
      replace: { "-n kruntimes ": `-n ${platformNamespace} ` },
      output: "...scheduler ...",
    },
    {
      page: "docs/operations/administration.md",
      contains: "kubectl wait",
      replace: { "kubectl ": `kubectl -n ${namespace} ` },
      output: "...condition met",
    },
    {
      page: "docs/operations/troubleshooting.md",
      contains: "get apiservice",
      output: "v1alpha1.logs.kruntimes.io ... True ...",
    },
    {
      page: "docs/operations/managed-clusters.md",
      contains: "create configmap ca-bundle",
      replace: { "my-team": namespace },
      output: "configmap/ca-bundle created",
    },
    {
      page: "docs/getting-started/from-argo.md",
      contains: "get clusterroles,roles",
      script: (block) =>
        `kubectl -n ${namespace} create role wildcard --verb=get '--resource=*.kruntimes.io'\n${block}`,
      output: "wildcard",
    },
    {
      page: "docs/operations/installation.md",
      contains: "create rolebinding developers",
      replace: { "my-team": namespace },
      script: (block) =>
        `${block}kubectl -n ${namespace} auth can-i create workflowruns --as=ann --as-group=developers`,
      output: "yes",
    },
    {
      page: "docs/operations/installation.md",
      contains: "create role read-log",
      replace: { NAME: `explained -n ${namespace}` },
      output: "role.rbac.authorization.k8s.io/read-log created",
    },
    {
      page: "docs/operations/administration.md",
      contains: "create role override",
      replace: { "my-team": namespace, "patch run stuck": "--as=somebody@example.com patch run stuck" },
      script: (block) =>
        `${save("run.json", JSON.stringify(stuckRun))}kubectl -n ${namespace} apply -f run.json\n${block}`,
      output: "run.kruntimes.io/stuck patched",
    },
    {
      page: "docs/operations/administration.md",
      contains: "audit.log",
      script: (block) => save("audit.log", `{}\n${JSON.stringify(auditEvent)}`) + block,
      output: '"user": "somebody",',
    },
    {
      page: "docs/operations/installation.md",
      contains: "console.enabled=true",
      replace: {
        "-n kruntimes ": `-n ${platformNamespace} `,
        "service/kruntimes-": `service/${release}-`,
        "8443:443": ":443",
      },
      script: (block) => {
        const [upgrade = "", forward = ""] = inRelease(block).split("\n");
        const use = `curl -fsSk "https://$(grep -om1 '127.0.0.1:[0-9]*' server.log)/"`;
        return `${upgrade} --wait\n${serving(forward, "Forwarding", use)}`;
      },
      output: "...<title>...",
    },
    {
      page: "docs/operations/installation.md",
      contains: "create token",
      replace: { NAMESPACE: namespace, NAME: "default" },
      output: "ey...",
    },
    {
      page: "docs/operations/upgrades.md",
      contains: "helm upgrade",
      script: (block) => `TAG=test\n${inRelease(block)}`,
      output: "STATUS: deployed",
    },
  ];
}

/** The blocks that no test of the guides runs, each with the reason. */
export const exemptBlocks: readonly (BlockSelector & { readonly reason: string })[] = [
  {
    page: "docs/reference/function-behavior.md",
    contains: "FORCE_SCRIPT_NAME",
    reason: "test/integration/web-apps.test.ts deploys a project with these settings",
  },
  { page: "README.md", contains: "npm ci", reason: ".ci/run runs these commands" },
  { page: "README.md", contains: "examples/revenue", reason: "test/extended/local/revenue.test.ts runs the example" },
  { page: "README.md", contains: "install.sh", reason: "test/extended/cluster/install.test.ts runs these commands" },
  {
    page: "docs/operations/installation.md",
    contains: "helm test",
    reason: "test/extended/cluster/install.test.ts runs this block",
  },
  {
    page: "docs/operations/installation.md",
    contains: "kubectl delete crd",
    reason: "test/extended/cluster/install-defaults.test.ts runs this block",
  },
  {
    page: "docs/getting-started/install-krt.md",
    contains: "npm run package",
    reason: "scripts/ci/installations.sh builds the package, and installs it globally",
  },
  { page: "CONTRIBUTING.md", contains: "npm ci", reason: ".ci/run runs these commands" },
  {
    page: "docs/getting-started/sdks.md",
    contains: "run_task",
    reason: "test/clients/scenarios/tasks.ts makes this call in Python",
  },
  {
    page: "docs/development/statecharts.md",
    contains: "statecharts:diff",
    reason: "scripts/statecharts-diff.integration.test.ts runs the command",
  },
  {
    page: "docs/development/statecharts.md",
    contains: "statecharts:view",
    reason: "test/integration/browser/statechart-explorer.test.ts runs the command",
  },
  { page: "docs/development/statecharts.md", contains: "test:observers", reason: ".ci/run runs the command" },
  { page: "docs/development/statecharts.md", contains: "--decisions", reason: "mutation testing takes too long" },
  ...[
    { page: "docs/operations/backup.md", contains: "archive.secretName" },
    { page: "docs/operations/backup.md", contains: "restore-archive" },
    { page: "docs/operations/backup.md", contains: "annotate lease" },
  ].map((block) => ({
    ...block,
    reason:
      "it needs PostgreSQL; test/extended/cluster/archive-outage.test.ts and archive-identity.test.ts run these commands",
  })),
  { page: "docs/getting-started/local-cluster.md", contains: "docker run", reason: "it needs Docker" },
  { page: "docs/operations/administration.md", contains: "argocd-cm", reason: "it needs Argo CD" },
  { page: "docs/operations/managed-clusters.md", contains: "oc adm policy", reason: "it needs OpenShift" },
  { page: "docs/development/benchmarks.md", contains: "--only runs", reason: "the benchmarks need an idle machine" },
  {
    page: "docs/development/benchmarks.md",
    contains: "bench-cluster.sh",
    reason: "the benchmarks need an idle machine",
  },
  { page: "docs/operations/backup.md", contains: "etcdutl", reason: "it would replace the etcd of the test cluster" },
  {
    page: "docs/operations/autoscaling.md",
    contains: "autoscaling.enabled=false",
    reason: "test/extended/cluster/upgrade-steps.test.ts runs this block",
  },
];
