/**
 * The suites of `.ci/full`. Prints all of their names, or with a Git ref, the suites that the changes since that ref
 * affect.
 */
import { execFileSync } from "node:child_process";
import { matchesGlob } from "node:path";

const cluster = [
  "test/cluster/{*.sh,platform.ts,setup.ts,support.ts,two-command.ts}",
  "{charts,images}/**",
  "Dockerfile",
];
const long = (name: string): string[] => [...cluster, `test/extended/cluster/${name}*`];

/**
 * After an upgrade, Pods keep their older agent, which must still understand the objects and requests of the other
 * components.
 */
const agentProtocol = [
  "{api,runtime,lib/agent-link,lib/serving,extension-api,workflows/github/runner}/**",
  "controllers/{scheduler,run-recovery,workflow-run}/**",
];

/** The files whose change calls for each suite. */
const suites: Readonly<Record<string, readonly string[]>> = {
  slow: [
    "{controllers,local,runtime,workflows}/**",
    "scripts/generate*",
    "charts/*/monitoring/*",
    "test/extended/*",
    "**/*.extended.test.ts",
  ],
  fuzz: [
    "{api,extension-api,gateway,kube,lib,local,runtime,system,util,webhook,workflows}/**",
    "cli/manifests/**",
    "test/fuzz/**",
  ],
  model: ["{machines,controllers,runtime/agent,test/model}/**"],
  mutation: ["{machines,test/model}/**", "scripts/{mutation,statecharts-diff}{.ts,/**}"],
  installations: ["bin/**", "scripts/{build.ts,build/**,ci/installations.sh}"],
  local: [
    "{api,cli,controllers,docs,examples,gateway,kube,lib,local,runtime,sdk,system,util,workflows}/**",
    "test/{extended/local,clients,simulation}/**",
    "README.md",
  ],
  disruption: [
    ...cluster,
    "{controllers,extension-api,gateway,webhook,docs/tasks}/**",
    "test/{cluster/chaos,extended/disruption}/**",
    "test/extended/cluster/short-chaos*",
  ],
  nodes: [...long("nodes"), "controllers/{runtime-pool,run-recovery}/**"],
  "durable-jobs": [
    ...long("durable-jobs"),
    "controllers/{runtime-pool,persistent-workspace}/**",
    "runtime/{snapshots,agent/storage}/**",
    "{machines,controllers/workflow-run}/job/*move*",
  ],
  "large-workspaces": [
    ...long("large-workspaces"),
    "controllers/persistent-workspace/**",
    "runtime/{snapshots,agent/storage}/**",
  ],
  "large-artifacts": [...long("large-artifacts"), "{lib/stores,runtime/artifacts}/**", "docs/concepts/large-data.md"],
  placement: [
    ...long("placement"),
    "controllers/{scheduler,persistent-workspace,workflow-run/job}/**",
    "runtime/agent/storage/**",
  ],
  "long-logs": [...long("long-logs"), "{runtime,runtime/agent}/logs/**", "extension-api/*logs/**"],
  "power-failure": [
    ...long("power-failure"),
    "controllers/{runtime-pool,run-recovery}/**",
    "{kube,lib/agent-link,system}/**",
  ],
  gvisor: [...long("gvisor"), "{runtime,lib/files,controllers/runtime-pool}/**"],
  clients: [...long("client"), "{sdk,gateway,extension-api,test/clients}/**"],
  functions: [...long("functions"), "**/{function,functions}/**"],
  webhooks: [
    ...long("webhooks"),
    "{gateway/webhooks,runtime/agent/identity}/**",
    "workflows/webhooks/trigger.ts",
    "docs/tasks/{alert-runbook,gitea-build}.md",
  ],
  archive: [
    ...long("archive"),
    "{controllers,extension-api,lib}/archive/**",
    "controllers/workflow-restore/**",
    "{examples/revenue,runtime/agent/packages}/**",
    "docs/tasks/python-project.md",
  ],
  upgrade: [...long("upgrade"), ...agentProtocol, "{crds,machines,lib/stores,controllers/runtime-pool}/**"],
  install: [
    ...long("install"),
    "scripts/{install.sh,install/*.sh,push-*.sh,load-images.sh,bundle.ts,build/**}",
    ".dockerignore",
    "docs/{operations/installation,tasks/install,tasks/kind,development/run-from-checkout}.md",
  ],
  "ci-image": [...long("ci-image"), "workflows/github/{builtin,runner}/**", "test/cluster/manifests/toolchains.yml"],
  nightly: [
    ...long("nightly"),
    "{cli/backfill,cli/doctor,lib/stores/s3}/**",
    "controllers/{retention,ttl,workflow-result,workflow-schedule}/**",
    "docs/tasks/nightly-job.md",
  ],
  history: [
    ...long("history"),
    "scripts/install.sh",
    "{cli/doctor/history,controllers/retention,controllers/workflow-schedule}/**",
  ],
  lifecycle: long("lifecycle"),
  chaos: ["test/extended/cluster/chaos*", "test/cluster/chaos/**"],
  month: [...long("month"), "scripts/install.sh", "controllers/{retention,workflow-schedule}/**"],
  soak: ["test/extended/cluster/soak*", "{kube,lib/agent-link,system}/**"],
};

const affectsAll = ["package{,-lock}.json", ".ci/*", "vitest.config.ts", "test/{setup,support,integration/support}/**"];

export function affectedSuites(paths: readonly string[]): string[] {
  const isChanged = (glob: string) => paths.some((path) => matchesGlob(path, glob));
  return Object.entries(suites).flatMap(([name, globs]) => ([...globs, ...affectsAll].some(isChanged) ? [name] : []));
}

if (import.meta.main) {
  const [ref] = process.argv.slice(2);
  const git = (...args: string[]) => execFileSync("git", args, { encoding: "utf8" }).split("\0");
  const changed = ref && [
    ...git("diff", "-z", "--name-only", "--no-renames", "--merge-base", ref, "--"),
    ...git("ls-files", "-z", "--others", "--exclude-standard"),
  ];
  console.log((changed ? affectedSuites(changed) : Object.keys(suites)).join(" "));
}
