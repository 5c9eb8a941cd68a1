import { spawnSync } from "node:child_process";
import { minimatch } from "minimatch";
import { expect, test } from "vitest";
import { repositoryFiles } from "../lint/files.ts";
import { suites } from "./suite-subjects.ts";
import { affectedSuites } from "./suites.ts";

const files = [...repositoryFiles(".").keys()];

/** Files without which a suite could not pass. They are chosen from what the suite does, and not from its patterns. */
const subjects: Readonly<Record<string, readonly string[]>> = {
  slow: ["lib/stores/s3/store.ts", "charts/kruntimes/monitoring/alerts.yaml", "test/extended/alert-cases.yaml"],
  fuzz: ["runtime/snapshots/format.ts", "workflows/expressions/parse.ts", "test/fuzz/mutate.ts"],
  model: ["machines/job/machine.ts", "controllers/workflow-run/run/advance.ts", "workflows/retry/retry-set.ts"],
  mutation: ["machines/run/machine.ts", "scripts/statecharts-diff.ts"],
  installations: ["bin/launch.mjs", "package.json", "scripts/release/npm-package.ts"],
  local: ["local/cluster.ts", "docs/tasks/python-project.md", "test/clients/drivers/driver.py"],
  disruption: ["kube/reflector.ts", "webhook/review.ts", "test/workflows/interpreter/script.ts"],
  nodes: ["runtime/agent/drain.ts", "controllers/runtime-pool/identity.ts", "controllers/run-recovery/observe.ts"],
  "durable-jobs": ["runtime/agent/drain.ts", "runtime/agent/storage/save-restore.ts"],
  "failed-jobs": ["runtime/agent/storage/save-budget.ts", "cli/cluster/exec-in-job.ts"],
  "large-workspaces": ["runtime/agent/storage/save-schedule.ts", "controllers/runtime-pool/cordon.ts"],
  "large-artifacts": ["lib/stores/s3/store.ts", "runtime/agent/artifacts/transfer.ts"],
  placement: ["controllers/scheduler/engine.ts", "runtime/agent/storage/reclaimer.ts"],
  "shared-nodes": ["controllers/runtime-pool/autoscale.ts", "controllers/scheduler/explain.ts"],
  "long-logs": ["runtime/agent/logs/log-keeper.ts", "extension-api/logs/service.ts"],
  "power-failure": ["kube/lease.ts", "controllers/runtime-pool/stuck-pods.ts"],
  "api-outage": ["kube/lease.ts", "kube/reflector.ts", "lib/process/component.ts"],
  gvisor: ["runtime/executor/process.ts", "test/cluster/gvisor.sh"],
  clients: ["sdk/python/src/kruntimes/aio.py", "sdk/typescript/client.ts", "test/clients/scenario.ts"],
  functions: ["add-ons/functions/controller/plan.ts", "add-ons/functions/router/router.ts", "runtime/agent/drain.ts"],
  "add-ons": ["add-ons/sessions/agent/pause.ts", "add-ons/e2b/routes/router.ts", "test/e2b/steady.mjs"],
  webhooks: ["gateway/webhooks/main.ts", "workflows/webhooks/decision.ts"],
  archive: ["lib/archive/postgres.ts", "docs/concepts/archive.md", "examples/revenue/workflow.yaml"],
  upgrade: ["runtime/agent/agent.ts", "lib/agent-link/agent-lease.ts", "api/kinds/run.ts", "test/support/releases.ts"],
  install: ["scripts/install.sh", "Dockerfile", "docs/tasks/install.md"],
  "ci-image": [
    "images/ci.Dockerfile",
    "test/cluster/manifests/toolchains.yml",
    "test/cluster/services/start-postgres.sh",
  ],
  nightly: ["controllers/workflow-schedule/decide.ts", "workflows/schedules/backfill.ts"],
  history: ["controllers/retention/plan.ts", "api/artifacts/expiry.ts", "runtime/agent/artifacts/expiry-sweep.ts"],
  lifecycle: ["charts/kruntimes/values.yaml", "lib/process/certificate-files.ts"],
  chaos: ["kube/reflector.ts", "runtime/agent/attempts/attempt-runner.ts", "controllers/run-recovery/observe.ts"],
  month: ["controllers/retention/plan.ts", "test/support/month/project/report.py"],
  soak: ["kube/reflector.ts", "controllers/scheduler/engine.ts"],
};

test.each(Object.keys(suites))("the suite %s is selected by its own subject", (name) => {
  const subject = subjects[name] ?? [];

  expect(subject).not.toEqual([]);
  expect(subject.filter((path) => !files.includes(path))).toEqual([]);
  expect(subject.filter((path) => !affectedSuites([path]).includes(name))).toEqual([]);
});

test("every pattern matches a file, so that a move cannot disconnect a suite from its code", () => {
  const globs = Object.values(suites).flatMap(({ tests, subject }) => [...tests, ...subject]);
  const patterns = new Set(globs.flatMap((glob) => minimatch.braceExpand(glob)));

  const unmatched = [...patterns].filter((pattern) => !files.some(minimatch.filter(pattern, { dot: true })));

  expect(unmatched).toEqual([]);
});

test("every extended test selects a suite", () => {
  const tests = files.filter((path) => /^test\/extended\/.*\.test\.ts$|\.extended\.test\.ts$/.test(path));

  expect(tests.filter((path) => affectedSuites([path]).length === 0)).toEqual([]);
});

test.each([
  ["a suite's own test", "test/extended/cluster/upgrade.test.ts", ["upgrade"]],
  ["a helper of one suite", "test/support/upgrade-queued-jobs.ts", ["upgrade"]],
  ["a helper that suites use indirectly", "test/support/postgres.ts", ["archive", "month"]],
  ["a helper of other tiers", "test/support/log-fixture.ts", []],
  ["a unit test", "kube/lease.test.ts", []],
  ["a file that no suite reads", "LICENSE", []],
  ["the installed packages", "package-lock.json", Object.keys(suites)],
])("%s selects only the suites that use it", (_, path, selected) => {
  expect(affectedSuites([path])).toEqual(selected);
});

test("an unknown ref is rejected with advice", () => {
  const { status, stderr } = spawnSync(process.execPath, ["scripts/ci/suites.ts", "mian"], { encoding: "utf8" });

  expect({ status, stderr }).toEqual({ status: 2, stderr: expect.stringMatching(/^"mian" is not a Git ref\. Name /) });
});
