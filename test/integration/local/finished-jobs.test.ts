import { expect, onTestFinished, test } from "vitest";
import { persistentWorkspaces, runtimes, workflowRuns } from "#api/resources.ts";
import { evictionThresholdOf } from "#api/workspaces/eviction.ts";
import { artifactClaim } from "#cli/local/runtimes.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { FinishedJobs } from "#local/node/finished-jobs.ts";
import { nodeLayout } from "#local/node/layout.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { defaultRuntime, namespace, TestCluster, workflowRun } from "../support/cluster.ts";

test("above the budget, older successful jobs lose their files first, and the latest failed job never does", async () => {
  const cluster = await TestCluster.start();
  onTestFinished(() => cluster.stop());
  await cluster.create(persistentVolumeClaims, artifactClaim(namespace));
  await cluster.create(runtimes, defaultRuntime());
  const { client } = cluster;
  const finished = async () =>
    (await client.of(persistentWorkspaces).list({ namespace })).items
      .filter((workspace) => evictionThresholdOf(workspace) && !workspace.status?.activeRuns)
      .map(({ metadata }) => metadata.ownerReferences?.[0]?.name)
      .sort();
  const trimTo = (mebibytes: number) => {
    const deps = { client, clock: systemClock, random: systemRandom, logger: silentLogger };
    const jobs = new FinishedJobs({ ...deps, layout: nodeLayout(cluster.directory) }, mebibytes * 2 ** 20);
    return jobs.trim(new AbortController().signal);
  };

  for (const [name, code] of Object.entries({ "failed-1": 1, "failed-2": 1, "passed-1": 0, "passed-2": 0 })) {
    const steps = [{ run: `head -c 1M /dev/urandom | tee file > ~/file; exit ${code}` }];
    await cluster.create(workflowRuns, workflowRun(name, { job: { "runs-on": "bash", steps } }));
    await cluster.workflowFinished(name);
  }

  const remaining = () => expect.poll(finished, { timeout: 30_000 });
  await remaining().toHaveLength(4);

  await trimTo(7);
  await remaining().toEqual(["failed-1", "failed-2", "passed-2"]);

  await trimTo(1);
  await remaining().toEqual(["failed-2"]);
});
