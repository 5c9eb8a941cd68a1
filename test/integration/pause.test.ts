/** Tests what happens to a session's files when a pause goes wrong, and how long the store keeps them. */
import { expect, onTestFinished, test } from "vitest";
import type { RunSpec } from "#api/kinds/run.ts";
import { annotations } from "#api/labels.ts";
import { runs, sessionSnapshots } from "#api/resources.ts";
import { createInformers, startInformers } from "#controllers/informers.ts";
import { createRunRecovery } from "#controllers/run-recovery/index.ts";
import { createSnapshotTtl } from "#controllers/ttl/index.ts";
import { runLayout } from "#files/layout.ts";
import { pods } from "#kube/builtin.ts";
import { sweepArtifacts } from "#runtime/agent/artifacts/artifact-sweep.ts";
import { StoreUnavailableError } from "#stores/port.ts";
import { sleep } from "#system/ports.ts";
import { namespace, Pool } from "#test/model/arrangements/pool.ts";
import { AgentWorld } from "./support/agent-world.ts";

const name = "lab";

/** A session that has written one file, with its agent and the controllers. */
async function arrange({ hasStore = true, pauseOnDrain = false, world = new AgentWorld() } = {}) {
  const { client, clock, random, logger, files } = world;
  const ending = new AbortController();
  onTestFinished(() => {
    ending.abort();
    world.crash();
    world.api.close();
  });
  const pool = new Pool(client);
  await pool.ensureRuntime();
  const pod = await pool.createPod();
  world.identity = { name: pod.metadata.name, uid: pod.metadata.uid };
  world.hasStore = hasStore;
  world.start();
  const deps = { client, clock, random, logger };
  const informers = createInformers(deps);
  for (const create of [createRunRecovery, createSnapshotTtl]) create(deps, informers).start(ending.signal);
  void startInformers(informers, ending.signal);

  const { uid } = (await world.createRun(name, { mode: { session: { pauseOnDrain } } })).metadata;
  const reaches = (word: string) => world.until(async () => Object.values(await world.status(name)).includes(word));
  const setPaused = (paused: boolean) => client.of(runs).patch({ name, namespace }, { spec: { paused } });
  await world.assign(name);
  await reaches("Ready");
  const path = `${runLayout(files.root, { runUid: uid, attempt: 1 }).workingDirectory}/notes`;
  await files.writeFile(path, Buffer.from("precious"));
  return {
    world,
    pod,
    reaches,
    setPaused,
    notes: async () => (await files.stat(path)) && Buffer.from(await files.readFile(path, 100)).toString(),
    async resume() {
      await setPaused(false);
      await reaches("Pending");
      await world.assign(name);
    },
    sweep: () => sweepArtifacts({ ...deps, store: world.store, namespace }, 0, ending.signal),
  };
}

const failing = (call: string) => (point: string) =>
  point === call ? Promise.reject(new StoreUnavailableError("the store is down")) : undefined;

test("a session keeps its files through a failed pause and a failed resume", async () => {
  const { world, reaches, setPaused, notes, resume } = await arrange();
  world.hold = failing("store.put");
  await setPaused(true);
  await reaches("PauseFailed");
  expect(await world.status(name)).toMatchObject({ phase: "Ready", message: expect.stringContaining("store is down") });
  expect(await notes()).toBe("precious");

  world.hold = failing("store.open");
  await setPaused(false);
  await setPaused(true);
  await reaches("Paused");
  await world.until(async () => (await notes()) === undefined);
  await resume();
  await reaches("ResumeFailed");
  expect((await world.status(name)).phase).toBe("Paused");

  world.hold = () => undefined;
  await setPaused(true);
  await resume();
  await reaches("Ready");
  expect(await notes()).toBe("precious");
});

test("a pause on a Runtime without a store explains what to configure", async () => {
  const { world, reaches, setPaused } = await arrange({ hasStore: false });
  await setPaused(true);
  await reaches("PauseFailed");
  expect((await world.status(name)).message).toContain("set spec.artifactStore of the Runtime");
});

test.each(["store.put", "executor.cancel", "api.request PUT"])(
  "a pause survives a crash of the agent at %s",
  async (call) => {
    const { world, reaches, setPaused, notes, resume } = await arrange();
    world.watcher = (point) => point === call && world.crash();
    await setPaused(true);
    await world.until(() => world.agent === undefined);
    world.watcher = () => {};
    world.start();
    await reaches("Paused");
    await resume();
    await reaches("Ready");
    expect(await notes()).toBe("precious");
  },
);

/** Lets a client change the spec after the agent has stored a status with this value, but before the agent receives the response. */
function changeBeforeResponse(world: AgentWorld, value: string, spec: Partial<RunSpec>): void {
  world.holdResult = (point, result) => {
    if (point !== "api.request PUT" || !JSON.stringify(result).includes(value)) return undefined;
    world.holdResult = () => undefined;
    return world.client
      .of(runs)
      .patch({ name, namespace }, { spec })
      .then(() => sleep(world.clock, 100));
  };
}

test("a pause is not lost if it overtakes the response to the status Ready", async () => {
  const world = new AgentWorld();
  changeBeforeResponse(world, '"phase":"Ready"', { paused: true });
  const { reaches } = await arrange({ world });
  await reaches("Paused");
  expect((await world.status(name)).snapshot).toBeDefined();
});

test("a failed pause is tried again if a change overtakes the response to the status PauseFailed", async () => {
  const { world, setPaused } = await arrange({ hasStore: false });
  changeBeforeResponse(world, '"reason":"PauseFailed"', { timeout: "1h" });
  await setPaused(true);
  await world.until(async () => (await world.status(name)).observedGeneration === 3);
  expect((await world.status(name)).reason).toBe("PauseFailed");
});

test("a session with pauseOnDrain is paused when its Pod starts to drain", async () => {
  const { world, pod, reaches } = await arrange({ pauseOnDrain: true });
  await world.client.of(pods).patch(pod.metadata, { metadata: { annotations: { [annotations.draining]: "now" } } });
  await reaches("Paused");
  expect((await world.run(name)).spec.paused).toBe(true);
});

test("saved files are kept while a paused session or a snapshot refers to them, until the snapshot's TTL", async () => {
  const { world, reaches, setPaused, sweep } = await arrange();
  await setPaused(true);
  await reaches("Paused");
  expect(await sweep()).toBe(0);

  const ref = (await world.status(name)).snapshot ?? expect.unreachable();
  const snapshots = world.client.of(sessionSnapshots);
  await snapshots.create({
    metadata: { name, namespace },
    spec: { runtime: "bash", session: name, ref, ttlSeconds: 60 },
  });
  await world.client.of(runs).patch({ name, namespace }, { spec: { termination: { mode: "Drain" } } });
  await reaches("Cancelled");
  expect(await sweep()).toBe(0);

  await world.until(async () => (await snapshots.list({ namespace })).items.length === 0);
  await sweep();
  expect(await world.store.stat(ref)).toBeUndefined();
});
