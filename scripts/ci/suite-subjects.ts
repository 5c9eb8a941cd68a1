/** The suites of `.ci/full`, with the code that each one exists to test. */

export interface Suite {
  /** The files that the suite starts. The helpers and data that they use are found automatically. */
  readonly tests: readonly string[];
  readonly subject: readonly string[];
}

const compiledPrograms = "test/setup/programs.ts";

/** Every suite on Kubernetes starts the test cluster, builds the images and installs the charts. */
const onCluster = (tests: readonly string[], subject: readonly string[]): Suite => ({
  tests: ["test/cluster/setup.ts", ...tests],
  subject: [
    "test/cluster/{*.sh,*.Dockerfile,manifests/*.yaml,programs/*}",
    "{charts,images}/**",
    "Dockerfile",
    ...subject,
  ],
});

/** A suite that runs the files in `test/extended/cluster/` that start with its name. */
const clusterSuite = (name: string, ...subject: string[]): Record<string, Suite> => ({
  [name]: onCluster([`test/extended/cluster/${name}*`], subject),
});

/** The code that keeps a component working when the API server or another component fails. */
const recovery = ["{kube,clients,system,lib/process}/**", "controllers/{informers,main,stale-cache}.ts"];

/** The code that decides what happens to the work of a Pod that is deleted. */
const draining = [
  "runtime/agent/{agent,context,watches,recovery,health,drain,drain-work,removal-check,attempts/admission}.ts",
  "controllers/{runtime-pool,run-recovery}/**",
];

const savedWorkspaces = [
  "{controllers,machines}/persistent-workspace/**",
  "runtime/{snapshots,agent/storage}/**",
  "{machines,controllers/workflow-run}/job/*move*",
];

/**
 * After an upgrade, Pods keep their older agent, which must still understand the objects and requests of the other
 * components.
 */
const agentProtocol = [
  "{api,runtime,lib/agent-link,lib/serving,extension-api,workflows/step-runner}/**",
  "add-ons/{sessions,functions,batches,github/runner,github/controller}/**",
  "controllers/{scheduler,run-recovery,workflow-run}/**",
  "{workflows/actions,clients}/**",
];

export const suites: Readonly<Record<string, Suite>> = {
  slow: {
    tests: [compiledPrograms, "test/extended/*.test.ts", "**/*.extended.test.ts"],
    subject: [
      "{add-ons,controllers,lib/stores,local,machines,runtime,workflows}/**",
      "scripts/generate*",
      "charts/*/monitoring/*",
      "{charts/*/values.yaml,scripts/install.sh}",
    ],
  },
  fuzz: {
    tests: ["scripts/fuzz.ts", "test/fuzz/**"],
    subject: [
      "{add-ons,api,extension-api,gateway,kube,clients,lib,local,runtime,system,util,webhook,workflows}/**",
      "cli/manifests/**",
    ],
  },
  model: {
    tests: ["test/model/**"],
    subject: [
      "add-ons/*/{agent,controller}/**",
      "{machines,controllers,runtime/agent,workflows/actions,workflows/retry}/**",
    ],
  },
  mutation: { tests: ["test/model/**"], subject: ["machines/**", "scripts/{mutation,statecharts-diff}{.ts,/**}"] },
  installations: {
    tests: ["scripts/ci/installations.sh"],
    subject: ["bin/**", "package.json", "scripts/{build.ts,build/**,release/npm-package.ts}"],
  },
  local: {
    tests: [compiledPrograms, "test/extended/local/**", "test/clients/**"],
    subject: [
      "{api,cli,console,controllers,examples,extension-api,gateway,kube,clients,lib,local,runtime,sdk,system,util}/**",
      "{add-ons,machines,webhook,workflows}/**",
      "docs/{concepts,getting-started,operations,reference,tasks}/**",
      "README.md",
    ],
  },
  disruption: onCluster(
    ["test/{e2e/install,extended/disruption}/**", "test/extended/cluster/short-chaos*"],
    [
      ...recovery,
      "{add-ons,controllers,crds,extension-api,gateway,machines,webhook,workflows}/**",
      "{cli/doctor,console/server,docs/tasks,lib/agent-link,lib/serving,lib/tls,test/e2b}/**",
      "runtime/agent/{artifacts,attempts,services,storage}/**",
    ],
  ),
  ...clusterSuite("nodes", ...draining, "controllers/workflow-run/job/unready-pod.ts"),
  ...clusterSuite("durable-jobs", ...draining, ...savedWorkspaces),
  ...clusterSuite(
    "failed-jobs",
    ...savedWorkspaces,
    "controllers/workflow-run/job/finished-files.ts",
    "machines/job-files/**",
    "cli/cluster/{exec-*,job-workspace}.ts",
  ),
  ...clusterSuite("large-workspaces", ...draining, ...savedWorkspaces),
  ...clusterSuite(
    "large-artifacts",
    "{lib/stores,runtime/artifacts,runtime/agent/artifacts,sdk/typescript/artifacts}/**",
    "docs/{concepts/workspaces,tasks/own-image}.md",
  ),
  ...clusterSuite(
    "placement",
    "controllers/{scheduler,persistent-workspace,workflow-run/job}/**",
    "runtime/{agent/storage,executor/usage}/**",
  ),
  ...clusterSuite("shared-nodes", "controllers/{runtime-pool,scheduler}/**"),
  ...clusterSuite("long-logs", "{runtime,runtime/agent,sdk/typescript}/logs/**", "extension-api/*logs/**"),
  ...clusterSuite(
    "power-failure",
    ...recovery,
    "add-ons/sessions/routes/session-relay.ts",
    "controllers/{runtime-pool,run-recovery}/**",
    "lib/agent-link/**",
  ),
  ...clusterSuite("api-outage", ...recovery, "runtime/agent/retry.ts"),
  ...clusterSuite("gvisor", "{add-ons/*/agent,runtime,lib/files,controllers/runtime-pool}/**"),
  ...clusterSuite(
    "clients",
    "add-ons/{sessions,functions,batches,e2b}/**",
    "{sdk,gateway,extension-api,lib/serving,test/clients}/**",
  ),
  ...clusterSuite("functions", "**/{function,functions}/**", "runtime/agent/{drain.ts,services/**,workers/**}"),
  ...clusterSuite(
    "add-ons",
    ...draining,
    "add-ons/{e2b,functions/controller,batches/controller,sessions/agent}/**",
    "runtime/agent/{services,storage}/**",
  ),
  ...clusterSuite(
    "webhooks",
    "{gateway/webhooks,runtime/agent/identity,workflows/webhooks}/**",
    "docs/tasks/{alert-runbook,gitea-build}.md",
  ),
  ...clusterSuite(
    "archive",
    "{controllers,extension-api,lib}/archive/**",
    "controllers/workflow-restore/**",
    "{examples/revenue,examples/sensors,runtime/agent/dependencies}/**",
    "docs/tasks/python-project.md",
  ),
  ...clusterSuite("upgrade", ...agentProtocol, "{crds,machines,lib/stores,controllers/runtime-pool}/**"),
  ...clusterSuite(
    "install",
    "scripts/{install.sh,install/*.sh,push-*.sh,load-images.sh,bundle.ts,build/**}",
    ".dockerignore",
    "docs/{operations/installation,tasks/install,tasks/kind,development/run-from-checkout}.md",
  ),
  ...clusterSuite("ci-image", "system/code-cache.ts", "add-ons/github/{builtin,runner}/**", "test/cluster/services/*"),
  ...clusterSuite(
    "nightly",
    "{cli/backfill,cli/doctor,lib/stores/s3,workflows/schedules}/**",
    "controllers/{retention,ttl,workflow-result,workflow-schedule}/**",
    "docs/tasks/nightly-job.md",
  ),
  ...clusterSuite(
    "history",
    "scripts/install.sh",
    "{cli/doctor/history,controllers/retention,controllers/workflow-schedule}/**",
    "{api/artifacts/expiry.ts,runtime/agent/artifacts/*sweep*}",
  ),
  ...clusterSuite("lifecycle", "lib/tls/**", "lib/process/certificate-*"),
  ...clusterSuite(
    "chaos",
    ...recovery,
    "controllers/{scheduler,run-recovery}/**",
    "runtime/agent/{agent.ts,context.ts,watches.ts,recovery.ts,health.ts,attempts/**}",
    "runtime/executor/memory/**",
  ),
  ...clusterSuite(
    "month",
    "scripts/install.sh",
    "controllers/{retention,workflow-schedule}/**",
    "test/support/month/**",
  ),
  ...clusterSuite(
    "soak",
    "add-ons/sessions/routes/session-relay.ts",
    "{kube,clients,lib/agent-link,system,controllers/scheduler}/**",
  ),
};
