/** Tests what `krt doctor` measures about the history, with real logs and a real archive. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { archivedWorkflowRuns } from "#api/archive/api.ts";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { history } from "#cli/doctor/history/check.ts";
import { createClient } from "#clients/client.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { failure, StatusError, type Transport } from "#kube/transport.ts";
import { systemClock as clock, systemRandom as random } from "#system/adapters.ts";
import { bashRun, bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";

const polling = { timeout: 30_000, interval: 300 };

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ storage: "sqlite" });
  await cluster.create(persistentVolumeClaims, claim);
  const { artifactStore: _store, ...withoutStore } = bashRuntime().spec;
  await cluster.create(runtimes, { metadata: { name: "bare", namespace }, spec: withoutStore });
  await cluster.create(runtimes, bashRuntime());
});
afterAll(() => cluster.stop());

const report = () => reportWithout(undefined);

/** @param forbidden the paths that the user may not read */
async function reportWithout(forbidden: RegExp | undefined): Promise<string> {
  const transport: Transport = {
    ...cluster.transport,
    async request(request) {
      if (forbidden?.test(request.path)) throw new StatusError(failure(403, "Forbidden", "access is forbidden"));
      return cluster.transport.request(request);
    },
  };
  const context = { client: createClient(transport), clock, random, namespace, only: undefined, version: "" };
  return (await history(context)).map(({ level, text }) => `${level} ${text}`).join("\n");
}

async function runWorkflow(name: string, runtime: string): Promise<void> {
  await cluster.create(workflowRuns, workflowRun(name, { a: { "runs-on": runtime, steps: [{ run: "echo hello" }] } }));
  await cluster.workflowFinished(name);
  await expect.poll(() => cluster.get(archivedWorkflowRuns, name), polling).toBeDefined();
}

test("the report follows the logs that can really be read, in the cluster and in the archive", async () => {
  expect(await report()).toBe("ok default: no finished runs are in the cluster");
  await runWorkflow("first", "bare");
  await expect
    .poll(report, polling)
    .toMatch(/^ok default: the logs of archived runs reach back \w+; the logs of bare last only/m);
  expect(await report()).toMatch(/^ok default: the logs of finished runs reach back \w+;/m);

  // Timestamps have whole seconds, and the first run must be the oldest.
  const { status } = await cluster.get(workflowRuns, "first");
  await expect.poll(() => clock.now(), polling).toBeGreaterThan(Date.parse(status?.completionTime ?? "") + 1000);
  await runWorkflow("second", "bash");
  await cluster.create(runs, bashRun("task", "echo hello", { ttlSecondsAfterFinished: 3600 }));
  await cluster.finished("task");
  for (const { metadata } of await cluster.pods("bare")) await cluster.killPod(metadata.name);
  await expect.poll(report, polling).toMatch(/^warning default: the logs of finished runs reach back only about/m);
  const text = await report();
  expect(text).toMatch(/^ok default: runs reach back \w+ \(3 finished, 1 with a TTL\)$/m);
  expect(text).toContain("finished runs without a TTL use 4 objects");
  expect(text).toMatch(/^warning default: the oldest logs of archived runs are missing/m);

  await cluster.client.of(workflowRuns).delete({ name: "first", namespace }, { propagationPolicy: "Background" });
  await expect.poll(report, polling).toMatch(/^ok default: the logs of finished runs reach back/m);
  expect(await report()).toMatch(/^ok default: the archive reaches back \w+\nwarning /m);

  const limited = await reportWithout(/deployments|\/log$|archive|v1alpha1\/runtimes|batches/);
  expect(limited).toMatch(/^ok default: runs reach back \w+ \(2 finished/m);
  expect(limited).toMatch(/^unknown default: could not read the logs of finished runs: access is forbidden$/m);
}, 120_000);
