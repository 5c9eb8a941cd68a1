/** Upgrades from the chart and image of the last release to the current ones and back, with work in progress. */
import { afterAll, beforeAll, expect, inject, test } from "vitest";
import { runs, workflowActions, workflowRuns } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { connect } from "#sdk/index.ts";
import { inPod } from "#test/cluster/inside.ts";
import {
  bashRun,
  bashRuntime,
  finished,
  installPlatform,
  platformNamespace,
  readyRuntime,
  release,
} from "#test/cluster/platform.ts";
import {
  adminClient,
  apply,
  helm,
  kubectl,
  nodeAddress,
  testNamespace,
  until,
  untilDeleted,
} from "#test/cluster/support.ts";
import { claimOf, volumeFor } from "#test/cluster/volumes.ts";
import { startLedger } from "#test/support/ledger.ts";
import { expectAddOns, storeAddOns } from "#test/support/upgrade-add-ons.ts";
import { startLoad } from "#test/support/upgrade-load.ts";
import { startQueuedJobs } from "#test/support/upgrade-queued-jobs.ts";
import { installLastRelease } from "#test/support/upgrade-release.ts";
import { expectReusedRun, storeReusedRun } from "#test/support/upgrade-reuse.ts";
import { expectSchedule, startSchedule } from "#test/support/upgrade-schedule.ts";
import { expectSource, storeSource } from "#test/support/upgrade-source.ts";
import { acrossUpgrade } from "#test/support/upgrade-workflow.ts";

const waiting = ["-n", platformNamespace, "--wait"];

beforeAll(async () => void (await installLastRelease()));
afterAll(() => installPlatform());

test.each([
  ["an upgrade", () => installPlatform()],
  ["a rollback", () => helm(["rollback", release, "1", ...waiting])],
])("after %s, the old agents finish their work and the new agents read what they stored", async (_, change) => {
  const client = adminClient();
  await using own = await testNamespace("release");
  const namespace = own.name;
  await using volume = await volumeFor(namespace, "artifacts");
  await apply([claimOf(namespace, "artifacts", volume)]);
  const artifactStore = { driver: "Filesystem" as const, filesystem: { volumeClaimName: "artifacts" } };
  const runtime = bashRuntime(namespace, { artifactStore, capacity: { resources: { runs: 8 } } });
  // Without this field, only the current release saves workspaces.
  const { saveWorkspaces: _saves, ...spec } = runtime.spec;
  const [pod] = await readyRuntime(client, { ...runtime, spec });
  const old = { namespace, name: pod?.metadata.name ?? "" };
  const waits = "echo begun; until [ -e /var/tmp/go ]; do sleep 0.2; done; echo kept >$KRUNTIME_ARTIFACTS_DIR/file";
  const running = await client.of(runs).create(bashRun(namespace, "running", waits));
  const metadata = { namespace, name: "gated" };
  await client.of(workflowRuns).create({ metadata, spec: acrossUpgrade });
  await until(client, workflowRuns, metadata, ({ status }) => status?.jobs?.gated?.phase === "Suspended");
  const active = { namespace, name: "active" };
  const steps = [
    { name: "during", run: "echo during >>/var/tmp/steps; until [ -e /var/tmp/go ]; do sleep 0.2; done" },
    { name: "after", run: 'echo after >>/var/tmp/steps; test "$(echo $(cat /var/tmp/steps))" = "during after"' },
  ];
  await client.of(workflowRuns).create({ metadata: active, spec: { jobs: { work: { "runs-on": "bash", steps } } } });
  await until(client, workflowRuns, active, ({ status }) => status?.jobs?.work?.steps?.[0]?.phase === "Running");
  await startSchedule(client, namespace);

  await using cluster = await connect({ kubeconfig: inject("kubeconfig"), namespace });
  await storeAddOns(cluster);
  await storeSource(cluster);
  await storeReusedRun(cluster);

  using ledger = await startLedger(await nodeAddress());
  const finishQueuedJobs = await startQueuedJobs(client, namespace, ledger);
  const endLoad = startLoad(cluster);

  await change();

  await finishQueuedJobs();
  const log = () =>
    kubectl(["get", "--raw", `/apis/logs.kruntimes.io/v1alpha1/namespaces/${namespace}/runs/running/log`]);
  await expect.poll(log, { timeout: 60_000, interval: 500 }).toContain("begun");
  await client.of(workflowActions).create({ metadata, spec: { workflowRef: { name: "gated" }, action: "Resume" } });
  const { status } = await until(client, workflowRuns, metadata, (run) => !!run.status?.completionTime);
  expect(status?.phase, JSON.stringify(status)).toBe("Succeeded");
  await inPod(old, "touch /var/tmp/go");
  const ended = await finished(client, running);
  expect(ended.status).toMatchObject({ phase: "Succeeded", attempt: 1, assignedPod: old.name });
  const continued = await until(client, workflowRuns, active, (run) => !!run.status?.completionTime);
  expect(continued.status?.phase, JSON.stringify(continued.status)).toBe("Succeeded");
  await expectSchedule(client, namespace);

  await untilDeleted(client, pods, old);
  await endLoad();
  const artifactInputs = (ended.status?.artifactRefs ?? []).map((ref) => ({ ref, path: "file" }));
  const next = await client.of(runs).create(bashRun(namespace, "next", "grep kept file", { artifactInputs }));
  expect((await finished(client, next)).status).toMatchObject({ phase: "Succeeded" });
  await expectAddOns(cluster);
  await expectSource(cluster);
  await expectReusedRun(cluster);
});
