import { afterEach, expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { leases } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { ApiRequest } from "#kube/transport.ts";
import { sweepArtifacts } from "#runtime/agent/artifacts/artifact-sweep.ts";
import { sweepLease } from "#runtime/agent/storage/sweeper.ts";
import { createFilesystemStore } from "#stores/filesystem/store.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { timestamp } from "#util/time.ts";
import { AgentFixture } from "./support/agent-fixture.ts";

const hour = 3_600_000;
const namespace = "default";
let fixture: AgentFixture;
afterEach(() => fixture.crash());

async function createFixture(): Promise<AgentFixture> {
  const newFixture = new AgentFixture();
  const { metadata } = await newFixture.client.of(runtimes).create({
    metadata: { name: "bash", namespace },
    spec: { template: { spec: { containers: [{ name: "runtime", image: "x" }] } } },
  });
  newFixture.runtimeUid = metadata.uid;
  return newFixture;
}

const refOf = (runUid: string, name = "a"): ArtifactRef => ({
  name,
  driver: "Filesystem",
  type: "File",
  location: { filesystem: { path: `runs/${runUid}/artifacts/${name}`, volumeClaimName: "store" } },
  sizeBytes: 1,
  digest: `sha256:${"0".repeat(64)}`,
});

async function* bytes(text: string) {
  yield Buffer.from(text);
}

/** Puts data in the store for the Run with this UID. */
async function stored(runUid: string): Promise<void> {
  await fixture.store.put({ runUid, name: "a" }, bytes("x"), { maxBytes: 10 });
}

async function left(): Promise<string[]> {
  const found: string[] = [];
  for await (const { runUid } of fixture.store.list()) found.push(runUid);
  return found.sort();
}

async function workflowRun(name: string, refs: readonly ArtifactRef[]): Promise<WorkflowRun> {
  const newFixture = await fixture.client.of(workflowRuns).create({
    metadata: { name, namespace },
    spec: { jobs: { build: { "runs-on": "bash", steps: [{ name: "s", run: "true" }] } } },
  });
  const artifacts = Object.fromEntries(refs.map((ref) => [ref.name, ref]));
  const running = await fixture.client
    .of(workflowRuns)
    .update(
      { ...newFixture, status: { phase: "Running", jobs: { build: { phase: "Running", artifacts } } } },
      "status",
    );
  return running;
}

const lease = () => fixture.client.of(leases).get({ namespace, name: sweepLease("bash") });

/** Waits for the agent's next sweep, until the Lease is at least as new as this call. */
async function nextSweep(): Promise<void> {
  const before = fixture.clock.now();
  await fixture.until(async () => {
    const renewed = (await lease().catch(() => undefined))?.spec?.renewTime;
    return renewed !== undefined && renewed !== null && Date.parse(renewed) > before;
  }, 3 * hour);
  const startedAt = fixture.clock.now();
  await fixture.until(() => fixture.clock.now() > startedAt + 60_000, hour);
}

test("unreferenced data is removed, and data that may still be read is kept", async () => {
  fixture = await createFixture();
  const liveRun = await fixture.createRun("living");
  const consumer = await fixture.createRun("consumer", { artifactInputs: [{ ref: refOf("input"), path: "in" }] });
  for (const uid of ["orphan", "kept", "input", liveRun.metadata.uid]) await stored(uid);
  const owningRun = await workflowRun("flow", [refOf("kept")]);
  fixture.clock.advance(2 * hour);
  await stored("young");
  fixture.start();
  await nextSweep();
  expect(await left()).toEqual(["input", "kept", "young", liveRun.metadata.uid].sort());

  await fixture.client.of(workflowRuns).delete({ namespace, name: owningRun.metadata.name });
  await fixture.client.of(runs).delete({ namespace, name: liveRun.metadata.name });
  await fixture.assign(consumer.metadata.name);
  await fixture.untilFinished(consumer.metadata.name);
  await nextSweep();
  await fixture.until(async () => (await left()).length === 0, 2 * hour);
});

test("one agent per Runtime sweeps each hour, and the Lease is deleted with the Runtime", async () => {
  fixture = await createFixture();
  let writes = 0;
  fixture.watcher = (point, when) => {
    if (when === "after" && /api.request (POST|PUT)/.test(point)) writes++;
  };

  fixture.start();
  await nextSweep();
  expect(writes).toBe(1);
  expect((await lease()).metadata.ownerReferences).toMatchObject([
    { kind: "Runtime", name: "bash", uid: fixture.runtimeUid },
  ]);
  fixture.crash();
  await stored("orphan");
  fixture.clock.advance(50 * 60_000);
  // Another Pod of the pool sees that it is not due yet.
  fixture.identity = { name: "runtime-bash-2", uid: "pod-2" };
  fixture.start();
  const startedAt = fixture.clock.now();
  await fixture.until(() => fixture.clock.now() > startedAt + 5 * 60_000);
  expect((await lease()).spec?.holderIdentity).toBe("runtime-bash-1");
  await nextSweep();
  expect((await lease()).spec?.holderIdentity).toBe("runtime-bash-2");
});

test.each([
  ["of an earlier Runtime of the name", false, 0],
  ["of a clock that was far ahead", true, 100 * hour],
] as const)("a Lease %s does not block sweeps", async (_, isOwned, aheadMs) => {
  fixture = await createFixture();
  const owner = { apiVersion: "kruntimes.io/v1alpha1", kind: "Runtime", name: "bash", uid: fixture.runtimeUid };
  await fixture.client.of(leases).create({
    metadata: { name: sweepLease("bash"), namespace, ...(isOwned && { ownerReferences: [owner] }) },
    spec: { holderIdentity: "old", renewTime: timestamp(fixture.clock.now() + aheadMs) },
  });
  fixture.start();
  await fixture.until(async () => (await lease()).spec?.holderIdentity === "runtime-bash-1", hour / 2);
});

test("data of another namespace or cluster on the same volume is never touched", async () => {
  fixture = await createFixture();
  const { clock, random, volume } = fixture;
  const others = [
    { clusterUid: "cluster", namespace: "other" },
    { clusterUid: "another", namespace },
  ].map((owner) => createFilesystemStore({ owner, random, files: volume, volumeClaimName: "store" }));
  for (const [index, store] of others.entries()) {
    await store.put({ runUid: `theirs-${index}`, name: "a" }, bytes("x"), { maxBytes: 10 });
  }

  await stored("orphan");
  clock.advance(2 * hour);
  fixture.start();
  await nextSweep();
  expect(await left()).toEqual([]);
  for (const [index, store] of others.entries()) {
    expect(await store.stat(refOf(`theirs-${index}`))).toEqual({ sizeBytes: 1 });
  }
});

test.each(["runs", "workflowruns"])(
  "if %s cannot be listed, nothing is removed and the next sweep tries again",
  async (what) => {
    fixture = await createFixture();
    await stored("orphan");
    fixture.clock.advance(2 * hour);
    let rejectionCount = 0;
    fixture.start();
    await fixture.until(() => fixture.agent?.ready === true);
    fixture.hold = (point, [request]) => {
      const isTarget =
        point === "api.request GET" && (request as ApiRequest).path.endsWith(`/${what}`) && rejectionCount < 1;
      if (!isTarget) return undefined;

      rejectionCount++;
      return Promise.reject(new Error("the line is cut"));
    };

    await nextSweep();
    expect({ rejectionCount, left: await left() }).toEqual({ rejectionCount: 1, left: ["orphan"] });
    await nextSweep();
    expect(await left()).toEqual([]);
  },
);

const moves: Record<string, { readonly when: "before" | "after"; readonly move: () => Promise<unknown> }> = {
  "from a Run to the WorkflowRun that records it": {
    when: "before",
    async move() {
      await workflowRun("flow", [refOf("moved")]);
    },
  },
  "from a WorkflowRun to the Run that takes it": {
    when: "after",
    async move() {
      await fixture.createRun("taker", { artifactInputs: [{ ref: refOf("moved"), path: "in" }] });
      await fixture.client.of(workflowRuns).delete({ namespace, name: "flow" });
    },
  },
};

test.each(Object.entries(moves))("a reference that moves during a sweep is kept: %s", async (_, { when, move }) => {
  fixture = await createFixture();
  await stored("moved");
  await stored("orphan");
  if (when === "after") await workflowRun("flow", [refOf("moved")]);

  fixture.clock.advance(2 * hour);
  // The sweep lists WorkflowRuns, Runs, and WorkflowRuns again; the reference moves around its list of Runs.
  const transport = memoryTransport(fixture.api, fixture.clock);
  const client = createClient({
    ...transport,
    async request<T>(request: ApiRequest): Promise<T> {
      const isList = request.method === "GET" && request.path.endsWith("/runs");
      if (isList && when === "before") await move();

      const response = await transport.request<T>(request);
      if (isList && when === "after") await move();
      return response;
    },
  });
  const { clock, store } = fixture;
  await sweepArtifacts({ client, clock, store, namespace, logger: silentLogger }, hour, new AbortController().signal);
  expect(await left()).toEqual(["moved"]);
});

test("only sweeps that removed something are logged", async () => {
  fixture = await createFixture();
  await stored("gone");
  fixture.start();
  for (let round = 0; round < 3; round++) await nextSweep();
  expect(
    fixture.logger.lines.filter(({ message }) => String(message).includes("removed unreferenced artifacts")),
  ).toMatchObject([{ runs: 1 }]);
});
