/**
 * An operator's month in about an hour, on three nodes: an upgrade from 0.6.0, drains, restarts, an outage of the
 * package index, a failed nightly run and a power failure, while schedules and webhooks keep starting runs. The
 * installation has the defaults of a new one, except for shorter retentions and a shorter interval of the sweep.
 *
 * For a shorter rehearsal with the same events, set KRT_MONTH_PERIOD_MINUTES (default 8) to 1.
 */
import { randomUUID } from "node:crypto";
import { expect, inject, test } from "vitest";
import { drainNode, nodeNames } from "#test/cluster/nodes.ts";
import { script } from "#test/cluster/setup.ts";
import { adminClient, nodeAddress, testNamespace } from "#test/cluster/support.ts";
import { ownCluster } from "#test/cluster/volumes.ts";
import { startLedger } from "#test/support/ledger.ts";
import { runBurst, waitForIdlePools } from "#test/support/month/autoscaling.ts";
import { log, type MonthFixture, softPhase } from "#test/support/month/fixture.ts";
import { pushReleases } from "#test/support/month/installation.ts";
import { startLongJobs, startSavedJob } from "#test/support/month/long-jobs.ts";
import { retryMatrix, startMatrix } from "#test/support/month/matrix.ts";
import { continueNightlyRun } from "#test/support/month/nightly.ts";
import {
  createPipelines,
  expectPipelinesRanOnce,
  scheduledRuns,
  startSender,
  waitForScheduledRuns,
} from "#test/support/month/pipelines.ts";
import { survivePowerFailure } from "#test/support/month/power-failure.ts";
import {
  deployProject,
  installProject,
  runProjectWithoutIndex,
  serveProjectPackages,
} from "#test/support/month/project.ts";
import { polling, RunHistory } from "#test/support/month/run-history.ts";
import { expectSteadyUsage, runsPerPeriod, waitUntilEmpty } from "#test/support/month/usage.ts";
import { startPostgres } from "#test/support/postgres.ts";
import { PageShell } from "#test/support/task-page.ts";

const firstValues = {
  platform: {
    archive: { secretName: "archive", retention: "4m" },
    retention: { maxAge: "2m" },
    controller: { artifactSweepInterval: "1m" },
  },
  runtimes: {
    artifacts: {
      artifactRetention: "3m",
      // The store's volume cannot move, and the first node never loses power.
      included: { nodeSelector: { "kubernetes.io/hostname": "node1" } },
    },
    runtimes: {
      // The test setup has already loaded this image on every node.
      python: { image: { repository: `${inject("imagePrefix")}/kruntimes-python`, tag: "test" } },
    },
  },
};

test.runIf(ownCluster)("workflows can be left alone for a month of maintenance", { timeout: 7_200_000 }, async () => {
  log("Preparing the cluster and the images");
  await using stack = new AsyncDisposableStack();
  const client = adminClient();
  const host = await nodeAddress();
  const shell = stack.use(await PageShell.open({}, {}));
  const postgres = stack.use(await startPostgres(host));
  const ledger = stack.use(await startLedger(host));
  const wheels = stack.use(await serveProjectPackages(host));
  stack.defer(() => void script("install-cluster.sh", "restore"));
  await shell.run(script("install-cluster.sh", "prepare"));
  const { name: namespace } = await testNamespace("month");
  const kubectl = (command: string) => shell.run(`kubectl -n ${namespace} ${command}`);
  const install = await pushReleases(shell, namespace);

  log("Installing 0.6.0 with an archive and a retention");
  await shell.run(`
    kubectl wait --for=delete namespace/kruntimes --timeout=5m
    kubectl create namespace kruntimes
    kubectl create secret generic archive -n kruntimes --from-literal=uri='${postgres.url}'`);
  await install("old", firstValues);
  const history = stack.use(new RunHistory(client, namespace));
  const fixture: MonthFixture = { client, namespace, shell, ledger, history };
  const finishSavedJob = await softPhase("Saving a job's workspace", () => startSavedJob(fixture, "saved"));

  await softPhase("Deploying and running the project", async () => {
    await deployProject(fixture, wheels);
    await installProject(fixture, wheels, "project-first");
  });

  // The current release must therefore restore the installation that 0.6.0 has stored.
  log("Stopping the package index for the rest of the month");
  await wheels[Symbol.asyncDispose]();

  log("Starting the schedule and the webhook");
  const secret = randomUUID();
  await kubectl(`create secret generic webhook-secrets --from-literal=hook=${secret}`);
  await createPipelines(fixture);
  await install("old", { platform: { receiver: { namespaces: { [namespace]: { workflows: ["hook"] } } } } });
  const receiver = await kubectl("get service kruntimes-receiver -o jsonpath={.spec.clusterIP}");
  const sender = startSender(`http://${receiver}/v1/namespaces/${namespace}/workflows/hook/webhook`, secret);
  stack.defer(async () => void (await Promise.allSettled([sender.stop()])));
  const finishOldJobs = await startLongJobs(fixture, "across-upgrade", 1);
  await expect.poll(() => ledger.executions("delivery/0/load"), polling).not.toEqual([]);
  await expect.poll(() => scheduledRuns(ledger), polling).not.toEqual([]);

  log("Upgrading");
  await install("current");
  await waitForScheduledRuns(ledger, 1);
  await softPhase("Finishing the jobs that 0.6.0 started", finishOldJobs);
  if (finishSavedJob) await softPhase("Restoring the workspace that 0.6.0 saved", finishSavedJob);

  log("Starting the matrix and the long jobs");
  await startMatrix(fixture);
  const finishNewJobs = await startLongJobs(fixture, "across-maintenance", 100);
  for (const node of nodeNames) {
    await softPhase(`Draining ${node}`, () => drainNode(node, "12m"));
    await kubectl("rollout status deployment/store-runtimes --timeout=5m");
  }

  log("Restarting the database and the store");
  await postgres.kill();
  await waitForScheduledRuns(ledger, 1);
  await postgres.start();
  await kubectl("rollout restart deployment/store-runtimes");
  await kubectl("rollout status deployment/store-runtimes --timeout=12m");
  await softPhase("Finishing the long jobs", finishNewJobs);
  expect.soft(history.status("across-maintenance")?.jobs?.busy?.moves).toBeDefined();
  await softPhase("Retrying the matrix", () => retryMatrix(fixture));

  async function smallEvents() {
    await softPhase("Continuing a failed nightly run with fixed code", () => continueNightlyRun(fixture));
    await softPhase("Running the project without its index", () => runProjectWithoutIndex(fixture, "project-outage"));
    // The power failure needs the Pods of the burst on several nodes, before they have been idle for long.
    await softPhase("Running a burst of jobs", () => runBurst(fixture));
    return softPhase("Losing a node", () => survivePowerFailure(fixture));
  }

  // The large files need one period to leave the store. The other events add little data, so they share that period.
  const [lostWork] = await Promise.all([
    smallEvents(),
    softPhase("Waiting for the sweeps", () => waitForScheduledRuns(ledger, runsPerPeriod)),
  ]);
  log("Leaving the installation alone");
  await expectSteadyUsage(fixture);

  await softPhase("Running the project after the sweeps", () => runProjectWithoutIndex(fixture, "project-last"));
  // The store keeps a source for as long as its Workflow exists, and an installation until it is purged.
  await kubectl("delete kwf project nightly --ignore-not-found");
  await shell.run(`krt -n ${namespace} runtime purge-installations python`);

  log("Stopping the schedule and the webhook");
  const suspend = [{ op: "add", path: "/spec/on/schedule/0/suspend", value: true }];
  await kubectl(`patch kwf minutely --type=json -p '${JSON.stringify(suspend)}'`);
  const deliveries = await sender.stop();
  await Promise.all([
    softPhase("Waiting until the namespace and the store are empty", () => waitUntilEmpty(namespace)),
    softPhase("Waiting until the pools have returned to their minimum", () => waitForIdlePools(fixture)),
  ]);
  expect.soft(history.unfinished(), "unfinished runs").toEqual([]);
  expect.soft(history.failed(), "failed runs").toEqual([]);
  expectPipelinesRanOnce(fixture, deliveries, lostWork);
});
