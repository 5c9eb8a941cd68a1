/** Tests sweepers whose clocks are hours apart, on a volume with a separate clock. */

import { setImmediate as turn } from "node:timers/promises";
import { afterEach, expect, test, vi } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { LogUsage } from "#runtime/agent/logs/log-usage.ts";
import { runSweeper } from "#runtime/agent/storage/sweeper.ts";
import { createFilesystemStore } from "#stores/filesystem/store.ts";
import type { ArtifactStore } from "#stores/port.ts";
import { memoryVolume } from "#stores/testing/memory-store.ts";
import type { Clock } from "#system/ports.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";

const hour = 3_600_000;
const namespace = "default";
let ending = new AbortController();
afterEach(() => {
  ending.abort();
  ending = new AbortController();
});

async function* bytes() {
  yield Buffer.from("x");
}

const skewedClock = (clock: VirtualClock, skewMs: number): Clock => ({
  now: () => clock.now() + skewMs,
  monotonic: () => clock.monotonic(),
  after: (ms, fn) => clock.after(ms, fn),
});

interface Skews {
  readonly sweepers: readonly [number, number];
  readonly volume: number;
}

const skews: Record<string, Skews> = {
  "ahead of each other": { sweepers: [5 * hour, -5 * hour], volume: 0 },
  "both ahead of the volume": { sweepers: [7 * hour, 6 * hour], volume: 0 },
  "both behind the volume": { sweepers: [0, 0], volume: 6 * hour },
  "far ahead, the volume far behind": { sweepers: [100 * hour, 90 * hour], volume: -100 * hour },
};

test.each(Object.entries(skews))(
  "clocks that are %s remove all unreferenced data and no referenced data",
  async (_, skew) => {
    const clock = new VirtualClock();
    const random = seededRandom(5);
    const api = createApiServer({ crds: platformCrds(), clock, random });
    const client = createClient(memoryTransport(api, clock));
    const volume = memoryVolume({ now: () => clock.now() + skew.volume });
    const owner = { clusterUid: "cluster", namespace };
    const store = createFilesystemStore({ files: volume, owner, random, volumeClaimName: "store" });
    const spec = { template: { spec: { containers: [{ name: "runtime", image: "x" }] } } };
    const runtime = await client.of(runtimes).create({ metadata: { name: "bash", namespace }, spec });
    const put = async (runUid: string): Promise<ArtifactRef> => {
      const stored = await store.put({ runUid, name: "a" }, bytes(), { maxBytes: 10 });
      return { name: "a", driver: "Filesystem", type: "File", ...stored };
    };

    const left = async () => {
      const found: string[] = [];
      for await (const { runUid } of store.list()) found.push(runUid);
      return found.sort();
    };

    const pass = async (ms: number) => {
      await clock.elapse(ms);
      // A sweep is a chain of many promises.
      for (let n = 0; n < 100; n++) await turn();
    };

    const source = { inline: "x" };
    const make = (name: string, inputs: readonly ArtifactRef[] = []) =>
      client.of(runs).create({
        metadata: { name, namespace },
        spec: { runtime: "bash", source, artifactInputs: inputs.map((ref) => ({ ref, path: "in" })) },
      });
    const liveRun = await make("living");
    await put(liveRun.metadata.uid);
    await make("consumer", [await put("input")]);
    const jobs = { build: { "runs-on": "bash", steps: [{ name: "s", run: "true" }] } };
    const workflowRun = await client.of(workflowRuns).create({ metadata: { name: "flow", namespace }, spec: { jobs } });
    const artifacts = { a: await put("recorded") };
    const status = { phase: "Running" as const, jobs: { build: { phase: "Running" as const, artifacts } } };
    await client.of(workflowRuns).update({ ...workflowRun, status }, "status");
    await put("orphan");

    let sweeps = 0;
    for (const [n, skewMs] of skew.sweepers.entries()) {
      const of = {
        namespace,
        pod: `p-${n}`,
        runtime: { name: "bash", uid: runtime.metadata.uid },
        intervalMs: hour,
      };
      const counting: ArtifactStore = {
        driver: store.driver,
        list: (onlyRunUid) => store.list(onlyRunUid),
        // Each sweep calls this once.
        async abandonUploads() {
          sweeps++;
        },
        deleteArtifacts: (runUid, names) => store.deleteArtifacts(runUid, names),
        put: (target, content, options) => store.put(target, content, options),
        open: (ref) => store.open(ref),
        owner: store.owner,
        locate: (target) => store.locate(target),
        stat: (ref) => store.stat(ref),
        delete: (runUid) => store.delete(runUid),
      };
      void runSweeper(
        { client, clock: skewedClock(clock, skewMs), random, logger: silentLogger, store: counting, ...of },
        ending.signal,
      );
    }

    const wanted = [liveRun.metadata.uid, "input", "recorded"].sort();
    for (let n = 0; n < 48; n++) {
      await pass(hour);
      expect((await left()).filter((uid) => uid !== "orphan")).toEqual(wanted);
    }

    // If the volume's clock is ahead of the sweepers, everything looks recent for that long.
    expect(await left()).toEqual(wanted);
    // Wrong clocks cause extra sweeps, but at most one per sweeper and interval.
    expect(sweeps).toBeGreaterThan(0);
    expect(sweeps).toBeLessThanOrEqual(2 * 50);
    api.close();
  },
);

test("a restored Runtime gives the rest of the restore one interval before it sweeps", async () => {
  const clock = new VirtualClock();
  const random = seededRandom(5);
  const api = createApiServer({ crds: platformCrds(), clock, random });
  const client = createClient(memoryTransport(api, clock));
  const files = memoryVolume({ now: () => clock.now() - 24 * hour });
  const store = createFilesystemStore({ files, owner: { clusterUid: "c", namespace }, random, volumeClaimName: "s" });
  await store.put({ runUid: "old", name: "a" }, bytes(), { maxBytes: 10 });
  const { metadata: runtime } = await client.of(runtimes).create({
    metadata: { name: "bash", namespace, labels: { "velero.io/restore-name": "nightly" } },
    spec: { template: { spec: { containers: [{ name: "runtime", image: "x" }] } } },
  });
  const deps = { client, clock, random, logger: silentLogger, store, namespace, runtime };
  void runSweeper({ ...deps, pod: "p", intervalMs: hour }, ending.signal);
  for (const [ms, entries] of [
    [hour / 2, 1],
    [2 * hour, 0],
  ] as const) {
    await clock.elapse(ms);
    for (let n = 0; n < 100; n++) await turn();
    expect(await Array.fromAsync(store.list())).toHaveLength(entries);
  }

  api.close();
});

test("any number of short-lived Pods lists the store once an hour, and a Pod that lives for two minutes sweeps", async () => {
  const clock = new VirtualClock();
  const random = seededRandom(5);
  const api = createApiServer({ crds: platformCrds(), clock, random });
  const client = createClient(memoryTransport(api, clock));
  const files = memoryVolume({ now: () => clock.now() - 24 * hour });
  const store = createFilesystemStore({ files, owner: { clusterUid: "c", namespace }, random, volumeClaimName: "s" });
  const { metadata: runtime } = await client.of(runtimes).create({
    metadata: { name: "bash", namespace },
    spec: { template: { spec: { containers: [{ name: "runtime", image: "x" }] } } },
  });
  const { metadata: live } = await client
    .of(runs)
    .create({ metadata: { name: "live", namespace }, spec: { runtime: "bash", source: { inline: "x" } } });
  for (const runUid of [live.uid, "orphan"]) await store.logs.put({ runUid, attempt: 1 }, bytes(), { maxBytes: 1 });
  const list = vi.spyOn(store, "list");
  const trimmed: string[] = [];
  const keeper = { sweep: async (usage: LogUsage) => void trimmed.push(...usage.surplus(1)) };
  const deps = { client, clock, random, logger: silentLogger, store, namespace, runtime, keeper, intervalMs: hour };
  async function runPods(count: number, lifetimeMs: number): Promise<void> {
    const podEnd = new AbortController();
    for (let n = 0; n < count; n++) void runSweeper({ ...deps, pod: `p-${n}` }, podEnd.signal);
    await clock.elapse(lifetimeMs);
    for (let n = 0; n < 100; n++) await turn();
    podEnd.abort();
  }

  await runPods(1, 120_000);
  expect(list).toHaveBeenCalledTimes(1);
  // The orphan's log is removed with its Run, so it does not count towards the budget.
  expect(trimmed).toEqual([]);
  for (let n = 0; n < 6; n++) await runPods(64, 300_000);
  expect(list).toHaveBeenCalledTimes(1);
  await clock.elapse(hour);
  await runPods(64, 300_000);
  expect(list).toHaveBeenCalledTimes(2);
  api.close();
});
