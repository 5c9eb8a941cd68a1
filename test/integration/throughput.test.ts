import { afterAll, beforeAll, expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import { persistentWorkspaces, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { parseTime } from "#util/time.ts";
import { bashRuntime, claim, namespace, TestCluster, workflowRun } from "./support/cluster.ts";

const count = 60;
const slots = 8;

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(runtimes, bashRuntime({ replicas: 2, capacity: { resources: { runs: slots } } }));
  await cluster.ready("bash", 2);
});
afterAll(() => cluster.stop());

test("60 Runs on 2 Pods with 8 slots all succeed in three status writes each, and no Pod ever holds more than 8", async () => {
  const { counters } = cluster.cluster.api;
  counters.reset();
  const active = new Map<string, Set<string>>();
  let most = 0;
  const ended = new Map<string, Run>();
  const limit = new AbortController();
  const watching = (async () => {
    for await (const event of await cluster.client.of(runs).watch({ namespace, signal: limit.signal })) {
      if (event.type !== "ADDED" && event.type !== "MODIFIED") continue;

      const { metadata, status } = event.object;
      const isHeld = status?.phase === "Scheduled" || status?.phase === "Running";
      if (isHeld) {
        const held = active.get(status.assignedPod ?? "") ?? new Set();
        active.set(status.assignedPod ?? "", held.add(metadata.name));
        most = Math.max(most, held.size);
      } else for (const held of active.values()) held.delete(metadata.name);
      if (status?.completionTime !== undefined) ended.set(metadata.name, event.object);
      if (ended.size === count) return;
    }
  })();

  await Promise.all(
    Array.from({ length: count }, (_, n) =>
      cluster.create(runs, {
        metadata: { name: `run-${n}`, namespace },
        spec: { runtime: "bash", mode: { task: { args: ["true"] } } },
      }),
    ),
  );
  await watching;
  limit.abort();

  expect([...ended.values()].map(({ status }) => status?.phase)).toEqual(Array(count).fill("Succeeded"));
  expect(most).toBe(slots);
  expect(active.size).toBe(2);
  const writes = () =>
    counters.count("update", "runs.kruntimes.io", "status") + counters.count("patch", "runs.kruntimes.io", "status");
  const waitedLong = [...ended.values()].filter(
    ({ metadata, status }) =>
      (parseTime(status?.startTime) ?? 0) - (parseTime(metadata.creationTimestamp) ?? 0) > 30_000,
  ).length;
  // The last response is counted shortly after its watch event.
  await expect.poll(writes).toBe(3 * count + waitedLong);
});

// docs/development/architecture.md gives the reason for each of these writes.
test("a job of one step takes five writes of its Run, and four of its workspace", async () => {
  const { counters } = cluster.cluster.api;
  counters.reset();
  await cluster.create(workflowRuns, workflowRun("one", { job: { "runs-on": "bash", steps: [{ run: "true" }] } }));
  expect((await cluster.workflowFinished("one")).status?.phase).toBe("Succeeded");

  const { items } = await cluster.client.of(persistentWorkspaces).list({ namespace });
  await cluster.until(
    persistentWorkspaces,
    items[0]?.metadata.name ?? "",
    ({ spec, status }) => spec.ttlSecondsAfterUnused !== undefined && status?.lastUsedTime !== undefined,
  );
  const writes = () => [counters.writes("runs.kruntimes.io"), counters.writes("persistentworkspaces.kruntimes.io")];
  await expect.poll(writes).toEqual([5, 4]);
});
