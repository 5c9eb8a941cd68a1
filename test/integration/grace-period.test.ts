/** A Runtime's `terminationGracePeriod` lets a real script finish a trap that the default of two seconds would kill. */
import { existsSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { runtimes, workflowActions, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims, pods } from "#kube/builtin.ts";
import { bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";

test("a step releases its lock after a Stop, and after the drain of its Pod has timed out", async () => {
  const cluster = await TestCluster.start();
  onTestFinished(() => cluster.stop());
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ terminationGracePeriod: "1m", drain: { timeout: "0s" } }));
  const [pod] = await cluster.ready("bash", 1);
  expect(pod?.spec.terminationGracePeriodSeconds).toBe(90);
  const endings = {
    stopped: () =>
      cluster.create(workflowActions, {
        metadata: { name: "stop", namespace },
        spec: { workflowRef: { name: "stopped" }, action: "Stop" },
      }),
    drained: () => cluster.client.of(pods).delete({ name: pod?.metadata.name ?? "", namespace }),
  };
  for (const [name, end] of Object.entries(endings)) {
    const lock = `${cluster.directory}/${name}.lock`;
    const run = `trap 'sleep 2.5; rm ${lock}; exit 0' TERM; sleep 300 & touch ${lock}; wait`;
    await cluster.create(workflowRuns, workflowRun(name, { a: { "runs-on": "bash", steps: [{ run }] } }));
    await expect.poll(() => existsSync(lock), { interval: 20 }).toBe(true);
    await end();
    expect((await cluster.workflowFinished(name)).status?.phase).toBe("Failed");
    expect(existsSync(lock), name).toBe(false);
  }
});
