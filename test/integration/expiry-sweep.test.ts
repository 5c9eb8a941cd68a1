import { randomBytes } from "node:crypto";
import { afterEach, beforeEach, expect, test } from "vitest";
import { referenceReviewsPath } from "#api/archive/references.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { annotations, apiVersion, labels } from "#api/labels.ts";
import { persistentWorkspaces, runtimes, workflowRuns } from "#api/resources.ts";
import { reportOn } from "#api/workspaces/save.ts";
import { sqliteArchive } from "#archive/sqlite.ts";
import { createClient } from "#clients/client.ts";
import { reviewReferences } from "#extension-api/archive/references.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import type { ApiRequest } from "#kube/transport.ts";
import { sweepExpiredArtifacts } from "#runtime/agent/artifacts/expiry-sweep.ts";
import { sweepFullStore } from "#runtime/agent/storage/sweeper.ts";
import { only } from "#stores/streams.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { timestamp } from "#util/time.ts";
import { AgentFixture } from "./support/agent-fixture.ts";

const namespace = "default";
const hour = 3_600_000;
const marginMs = 900_000;
const { signal } = new AbortController();

let fixture: AgentFixture;
let archive: ReturnType<typeof sqliteArchive>;
beforeEach(() => {
  fixture = new AgentFixture();
  archive = sqliteArchive(":memory:");
});
afterEach(() => {
  fixture.crash();
  return archive.close();
});

async function stored(name: string, retentionSeconds?: number): Promise<ArtifactRef> {
  const content = await fixture.store.put({ runUid: "step", name }, only(Buffer.from("x")), { maxBytes: 1 });
  const createdAt = timestamp(fixture.clock.now() - 100 * hour);
  return {
    name,
    driver: "Filesystem",
    type: "File",
    ...content,
    createdAt,
    ...(retentionSeconds && { retentionSeconds }),
  };
}

const isKept = async (ref: ArtifactRef) => (await fixture.store.stat(ref)) !== undefined;

interface RunOptions {
  /** Absent for an unfinished run. */
  readonly endedMsAgo?: number;
  readonly artifacts?: readonly ArtifactRef[];
  readonly input?: ArtifactRef;
  readonly caller?: WorkflowRun;
  readonly deletedMsAgo?: number;
}

async function workflowRun(name: string, options: RunOptions): Promise<WorkflowRun> {
  const { endedMsAgo, artifacts = [], input, caller, deletedMsAgo } = options;
  const ago = (ms: number) => timestamp(fixture.clock.now() - ms);
  const api = fixture.client.of(workflowRuns);
  const owner = caller && { apiVersion, kind: "WorkflowRun", name: caller.metadata.name, uid: caller.metadata.uid };
  const created = await api.create({
    metadata: {
      name,
      namespace,
      ...(owner && { ownerReferences: [{ ...owner, controller: true }] }),
      ...(deletedMsAgo !== undefined && { annotations: { [annotations.artifactsDeleted]: ago(deletedMsAgo) } }),
    },
    spec: { workflowRef: { name: "ci" }, ...(input && { inputs: { data: input } }) },
  });
  const jobs: WorkflowRunStatus["jobs"] = {
    build: { phase: "Succeeded", artifacts: Object.fromEntries(artifacts.map((ref) => [ref.name, ref])) },
  };
  const running = await api.update({ ...created, status: { phase: "Running", jobs } }, "status");
  if (endedMsAgo === undefined) return running;
  return api.update({ ...running, status: { phase: "Failed", jobs, completionTime: ago(endedMsAgo) } }, "status");
}

async function archived(name: string, options: RunOptions): Promise<void> {
  const run = await workflowRun(name, options);
  await archive.put("namespace-uid", { workflowRun: run, calledRuns: [], runs: [], batches: [], actions: [] });
  await fixture.client.of(workflowRuns).delete(run.metadata);
}

async function sweep(
  review = (body: unknown) => reviewReferences(archive, namespace, body),
  hasArchive = true,
): Promise<number> {
  const { transport } = fixture.client;
  const request = <T>(apiRequest: ApiRequest) =>
    apiRequest.path === referenceReviewsPath(namespace)
      ? (review(apiRequest.body) as Promise<T>)
      : transport.request<T>(apiRequest);
  const client = createClient({ ...transport, request });
  const { clock, store } = fixture;
  const listed = await Array.fromAsync(store.list());
  return sweepExpiredArtifacts({ client, clock, store, namespace, logger, hasArchive }, listed, marginMs, signal);
}

const locations = [
  ["in the cluster", workflowRun],
  ["in the archive", archived],
] as const;

test.each(locations)("a run %s loses only its expired artifacts, and keeps its logs", async (_, create) => {
  const artifacts = [await stored("short", 3600), await stored("long", 86_400), await stored("unlimited")];
  const log = { runUid: "step", attempt: 1 };
  await fixture.store.logs.put(log, only(Buffer.from("log")), { maxBytes: 3 });
  await create("ci", { endedMsAgo: 2 * hour, artifacts });
  expect(await sweep()).toBe(1);
  expect(await Promise.all(artifacts.map(isKept))).toEqual([false, true, true]);
  expect(await fixture.store.logs.open(log)).toMatchObject({ sizeBytes: 3 });
});

test.each(locations)(
  "a run %s keeps an artifact while a Retry from before its expiry may be in flight",
  async (_, create) => {
    await create("ci", { endedMsAgo: hour + marginMs - 1000, artifacts: [await stored("a", 3600)] });
    expect(await sweep()).toBe(0);
  },
);

test.each(
  locations.flatMap((producer) => locations.map((user) => [producer[0], user[0], producer[1], user[1]] as const)),
)(
  "an expired artifact of a run %s stays while it is the input of a run %s",
  async (_, __, createProducer, createUser) => {
    const input = await stored("needed", 1);
    await createProducer("ci", { endedMsAgo: hour, artifacts: [input, await stored("other", 1)] });
    await createUser("deploy", { endedMsAgo: hour, input });
    expect(await sweep()).toBe(1);
    expect(await isKept(input)).toBe(true);
  },
);

test("an agent that started before the archive was enabled keeps the input of an archived run", async () => {
  const input = await stored("needed", 1);
  await workflowRun("ci", { endedMsAgo: hour, artifacts: [input] });
  await archived("deploy", { endedMsAgo: hour, input });
  expect(await sweep(undefined, false)).toBe(0);
});

test("an expired artifact stays while an unfinished Run has it as an input", async () => {
  const ref = await stored("a", 1);
  await workflowRun("ci", { endedMsAgo: hour, artifacts: [ref] });
  await fixture.createRun("reader", { artifactInputs: [{ ref, path: "a" }] });
  expect(await sweep()).toBe(0);
});

test("a reopened run keeps the artifacts that its archived attempt would release", async () => {
  const artifacts = [await stored("a", 1)];
  await archived("ci", { endedMsAgo: hour, artifacts });
  await workflowRun("ci", { artifacts });
  expect(await sweep()).toBe(0);
});

test.each([
  ["is unfinished", {}, 0],
  ["has just ended", { endedMsAgo: 0 }, 0],
  ["ended long ago", { endedMsAgo: hour }, 2],
])("the artifacts and inputs of a called run follow a top-level run that %s", async (_, top, removed) => {
  const input = await stored("passed", 1);
  const caller = await workflowRun("top", { ...top, artifacts: [input] });
  await workflowRun("called", { endedMsAgo: 9 * hour, caller, input, artifacts: [await stored("own", 1)] });
  expect(await sweep()).toBe(removed);
});

test.each([
  ["in the cluster takes effect at once", workflowRun, { endedMsAgo: 0, deletedMsAgo: 0 }, 1],
  ["in the archive waits for a Retry in flight", archived, { endedMsAgo: hour, deletedMsAgo: 0 }, 0],
  ["in the archive takes effect after the margin", archived, { endedMsAgo: hour, deletedMsAgo: marginMs }, 1],
  ["waits while the run is reopened", workflowRun, { deletedMsAgo: hour }, 0],
])("a deletion %s", async (_, create, options, removed) => {
  await create("ci", { ...options, artifacts: [await stored("a")] });
  expect(await sweep()).toBe(removed);
});

test.each([
  ["is unavailable", () => Promise.reject(new Error("unavailable"))],
  ["returns no list of artifacts", async () => ({ status: { unreferenced: ["step"] } })],
])("nothing expires while the archive %s", async (_, review) => {
  const ref = await stored("a", 1);
  await workflowRun("ci", { endedMsAgo: hour, artifacts: [ref] });
  await expect(sweep(review)).rejects.toThrow(/unavailable|does not list/);
  expect(await isKept(ref)).toBe(true);
});

async function createRuntime(runtimeLabels: Record<string, string> = {}): Promise<string> {
  const { metadata } = await fixture.client.of(runtimes).create({
    metadata: { name: "bash", namespace, labels: runtimeLabels },
    spec: { template: { spec: { containers: [{ name: "runtime", image: "x" }] } } },
  });
  return metadata.uid;
}

test.each([
  ["the Runtime's own Pod sweeps", {}, undefined, false],
  ["a Pod from another cluster does not sweep", {}, "another-uid", true],
  ["a Runtime that was just restored does not sweep", { [labels.restoreName]: "backup" }, undefined, true],
])("%s a full store", async (_, runtimeLabels, uid, expected) => {
  const ref = await stored("a", 1);
  await workflowRun("ci", { endedMsAgo: hour, artifacts: [ref] });
  const created = await createRuntime(runtimeLabels);
  const { client, clock, random, store } = fixture;
  const runtime = { name: "bash", uid: uid ?? created };
  await sweepFullStore(
    { client, clock, random, store, logger, namespace, pod: "p", runtime, intervalMs: hour },
    signal,
  );
  expect(await isKept(ref)).toBe(expected);
});

test("artifacts expire even if the logs and caches cannot be trimmed", async () => {
  const ref = await stored("a", 1);
  await workflowRun("ci", { endedMsAgo: hour, artifacts: [ref] });
  const { client, clock, random, store } = fixture;
  const runtime = { name: "bash", uid: await createRuntime() };
  const deps = { client, clock, random, store, logger, namespace, pod: "p", runtime, intervalMs: hour };
  const failing = { sweep: () => Promise.reject(new Error("permission denied")) };
  await sweepFullStore({ ...deps, keeper: failing, caches: failing }, signal);
  expect(await isKept(ref)).toBe(false);
});

const sizeBytes = 600_000;

/** Starts an agent, and fills most of its store with an expired artifact after the first periodic sweep. */
async function startWithFullStore(): Promise<ArtifactRef> {
  const volume = new MemoryFiles({ root: "/artifacts", now: () => 0, capacityBytes: 1_000_000 });
  fixture = new AgentFixture({ volume });
  fixture.savesWorkspaces = true;
  fixture.runtimeUid = await createRuntime();
  fixture.start();
  await fixture.until(() => fixture.clock.monotonic() > hour / 4, hour);
  const old = await fixture.store.put({ runUid: "step", name: "old" }, only(Buffer.alloc(sizeBytes)), {
    maxBytes: sizeBytes,
  });
  const ref: ArtifactRef = { name: "old", driver: "Filesystem", type: "File", ...old, retentionSeconds: 1 };
  await workflowRun("ci", { endedMsAgo: hour, artifacts: [ref] });
  return ref;
}

test("the save of a workspace sweeps a full store", async () => {
  await startWithFullStore();
  await fixture.createWorkspace("ws");
  fixture.programs.set("a", () => ({
    durationMs: 10,
    writesFiles: [{ path: "data", content: randomBytes(sizeBytes) }],
  }));
  await fixture.createRun("a", { workspace: { name: "ws" } });
  await fixture.assign("a");
  await fixture.untilFinished("a");
  const api = fixture.client.of(persistentWorkspaces);
  const read = () => api.get({ name: "ws", namespace });
  const workspace = await read();
  const save = { reason: "PodDeletion", request: "last", time: timestamp(fixture.clock.now()) } as const;
  await api.update({ ...workspace, status: { ...workspace.status, phase: "Bound", save } }, "status");
  await fixture.until(async () => reportOn(await read(), "last") !== undefined);
  expect(reportOn(await read(), "last")).toEqual({ request: "last", archive: expect.any(String) });
});

test("an upload to a full store succeeds before the periodic sweep, if expired artifacts make space", async () => {
  const ref = await startWithFullStore();
  fixture.programs.set("new", () => ({
    durationMs: 10,
    writesFiles: [{ path: "$KRUNTIME_ARTIFACTS_DIR/data", content: "x".repeat(sizeBytes) }],
  }));
  await fixture.createRun("new", { timeout: "1m" });
  await fixture.assign("new");
  expect(await fixture.untilFinished("new")).toMatchObject({ phase: "Succeeded", artifactRefs: [{ sizeBytes }] });
  expect(await isKept(ref)).toBe(false);
});

test("a Run that finds the store full does not wait forever for a sweep that hangs", async () => {
  fixture = new AgentFixture({ volume: new MemoryFiles({ root: "/artifacts", now: () => 0, capacityBytes: 1000 }) });
  fixture.store.list = () => ({ [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => {}) }) });
  fixture.runtimeUid = await createRuntime();
  fixture.start();
  fixture.programs.set("new", () => ({
    durationMs: 10,
    writesFiles: [{ path: "$KRUNTIME_ARTIFACTS_DIR/data", content: "x".repeat(2000) }],
  }));
  await fixture.createRun("new", { timeout: "1m" });
  await fixture.assign("new");
  expect(await fixture.untilFinished("new")).toMatchObject({ phase: "Failed", reason: "ArtifactStoreUnavailable" });
});
