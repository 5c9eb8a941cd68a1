import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { loadAddOns } from "#add-ons/index.ts";
import { archiveLease, identityAnnotations } from "#api/archive/identity.ts";
import { sweepsWithoutArchive } from "#api/archive/references.ts";
import { archiveFinalizer } from "#api/archive/state.ts";
import { maxListedJobs } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { runs, runtimes, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import type { Archive } from "#archive/port.ts";
import { sqliteArchive } from "#archive/sqlite.ts";
import { filterOf, versionTerm } from "#archive/terms.ts";
import { recordWithInputs } from "#archive/testing/records.ts";
import { type Controllers, createControllers } from "#controllers/index.ts";
import type { RetentionSettings } from "#controllers/retention/plan.ts";
import { ArchiveReader } from "#extension-api/archive/reader.ts";
import { controllerRevisions, leases, namespaces, pods, replicaSets } from "#kube/builtin.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { ActionFixture, job, namespace } from "#test/support/action-fixture.ts";
import { type ArchiveSettings, deletionTimeoutMs } from "./controller.ts";
import { restoreNamespace } from "./restore-command.ts";

const addOns = await loadAddOns("controller");

let fixture: ActionFixture;
let database: Archive;
let controllers: Controllers;
let lifetime: AbortController | undefined;
let reasons: string[];
/** `full` rejects only new records. `crash` stores a record and never responds. */
let failure: "down" | "full" | "crash" | undefined;

const containers = [{ name: "runtime", image: "x" }];

beforeEach(async () => {
  fixture = new ActionFixture();
  database = sqliteArchive(":memory:");
  failure = undefined;
  reasons = [];
  await fixture.plane.create(runtimes, {
    metadata: { name: "bash", namespace },
    spec: { replicas: 0, template: { spec: { containers } } },
  });
  return async () => {
    lifetime?.abort();
    fixture.stop();
    await database.close();
  };
});

/** Starts or restarts all controllers. */
async function start(settings: ArchiveSettings = {}, isEnabled = true, retention?: RetentionSettings): Promise<void> {
  lifetime?.abort();
  lifetime = new AbortController();
  const archive: Archive = {
    ...database,
    expire: (...args) => (failure === "down" ? Promise.reject(new Error(failure)) : database.expire(...args)),
    async put(...args) {
      if (failure === "down" || failure === "full") throw new Error(failure);

      await database.put(...args);
      if (failure === "crash") await new Promise(() => {});
    },
  };
  const { client, clock } = fixture.plane;
  const recorder = { event: (_object: unknown, _type: string, reason: string) => void reasons.push(reason) };
  controllers = createControllers(
    { client, clock, logger, recorder, random: seededRandom(1), ...(isEnabled && { archive }) },
    {
      addOns,
      pool: { image: "x", clusterUid: "c" },
      workflow: { workspaceTtlSeconds: 1 },
      actions: { ttlSeconds: 10 },
      archive: settings,
      retention,
    },
  );
  await controllers.start(lifetime.signal);
  await elapse(0);
}

const elapse = (ms: number) => fixture.plane.elapse(ms);
const live = (name = "a") => fixture.plane.find(workflowRuns, name);
const remove = () => fixture.plane.client.of(workflowRuns).delete({ namespace, name: "a" });
const uidOf = async (name: string) => (await fixture.plane.client.of(namespaces).get({ name })).metadata.uid;
const archived = async (name = "a", scope = namespace) =>
  database.find(await uidOf(scope), { kind: "WorkflowRun", name });
const metric = (suffix: string) =>
  controllers.archiver.metrics().find(({ name }) => name.endsWith(suffix))?.samples[0]?.value;

async function failedRun(spec: Parameters<ActionFixture["run"]>[2] = {}): Promise<void> {
  await fixture.run("a", { build: job(["s"]) }, spec);
  await fixture.finish("a", "build", "s", "Failed", { exitCode: 1 });
}

test("a run is archived with its definition, called runs, steps and actions, and stays in the cluster", async () => {
  await start();
  await fixture.plane.create(workflows, {
    metadata: { name: "inner", namespace },
    spec: { jobs: { build: job(["s"]) } },
  });
  await fixture.run("a", { call: { uses: "inner" } });
  await elapse(1000);
  await fixture.requestAction("a", "Suspend");
  await fixture.requestAction("a", "Resume", {}, { name: "resume" });
  await elapse(60_000); // longer than the TTL of actions
  await fixture.finish((await fixture.status("a")).jobs?.call?.workflowRunName ?? "", "build", "s");
  await elapse(60_000);
  const record = await archived();
  expect(record).toMatchObject({
    workflowRun: { status: { phase: "Succeeded" } },
    snapshot: { data: { workflows: [{ name: "inner" }] } },
    calledRuns: [{ status: { phase: "Succeeded" } }],
    runs: [{ status: { phase: "Succeeded" } }],
  });
  expect(record?.actions.map(({ spec }) => spec.action).sort()).toEqual(["Resume", "Suspend"]);
  expect(record?.runs[0]?.spec).not.toHaveProperty("env");
  expect((await fixture.target("a")).metadata.finalizers ?? []).toEqual([]);
  expect(await fixture.plane.find(workflowActions, "resume")).toBeUndefined();
});

test("a search finds the implicit defaults of runs that an earlier release has archived", async () => {
  const directory = mkdtempSync(join(tmpdir(), "archive-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "archive.sqlite");
  database = sqliteArchive(file);
  for (let index = 0; index < 101; index++) await database.put("ns", recordWithInputs(`run-${index}`));
  const query = { namespaceUid: "ns", inputs: { dry: "false" }, limit: 500 };
  using connection = new DatabaseSync(file);
  for (const term of [versionTerm, ...filterOf(query).required.flat()])
    connection.prepare("delete from kruntimes_terms where term = ?").run(term);
  expect((await database.list(query)).items).toEqual([]);
  await start();
  await elapse(1000);
  expect((await database.list(query)).items).toHaveLength(101);
});

test("a run leaves the cluster and the archive after their retentions", async () => {
  await start({ clusterRetentionSeconds: 60, retentionSeconds: 200 });
  await failedRun({ ttlSecondsAfterFinished: 1000 });
  await elapse(59_000);
  expect(await live()).toBeDefined();
  await elapse(2000);
  expect([await live(), await archived()]).toEqual([undefined, expect.anything()]);
  await elapse(180_000);
  expect(await archived()).toBeUndefined();
});

test("the installation's retention waits for the archive", async () => {
  await start({}, true, { maxAgeSeconds: 1 });
  failure = "full";
  await failedRun();
  await elapse(2 * deletionTimeoutMs);
  expect((await fixture.target("a")).metadata.deletionTimestamp).toBeUndefined();
  failure = undefined;
  await elapse(180_000);
  expect([await live(), await archived()]).toEqual([undefined, expect.anything()]);
});

test.each(["down", "full", "crash"] as const)(
  "the TTL waits for the latest attempt to be archived (%s)",
  async (mode) => {
    await start();
    await failedRun({ ttlSecondsAfterFinished: 5 });
    failure = mode;
    await fixture.requestAction("a", "Retry");
    await elapse(1000);
    await fixture.finish("a", "build", "s");
    await elapse(2 * deletionTimeoutMs);
    expect((await fixture.target("a")).metadata.deletionTimestamp).toBeUndefined();
    expect([metric("up"), metric("waiting_runs")]).toEqual([mode === "down" ? 0 : 1, 1]);
    failure = undefined;
    if (mode === "crash") await start();

    await elapse(90_000);
    expect(await live()).toBeUndefined();
    expect((await database.list({ limit: 9 })).items).toMatchObject([
      { workflowRun: { status: { phase: "Succeeded" } } },
    ]);
    expect((await archived())?.runs).toHaveLength(2);
  },
);

test("a schedule's history limit waits for the archive", async () => {
  failure = "down";
  await start();
  const spec = {
    on: { schedule: [{ cron: "0 0 1 6 *", successfulJobsHistoryLimit: 0 }] },
    jobs: { build: job(["s"], { if: "false" }) },
  };
  await fixture.plane.create(workflows, { metadata: { name: "yearly", namespace }, spec });
  await fixture.plane.create(workflowRuns, {
    metadata: { name: "a", namespace, labels: { [labels.schedule]: "0" } },
    spec: { workflowRef: { name: "yearly" } },
  });
  await elapse(2 * deletionTimeoutMs);
  failure = undefined;
  await elapse(60_000);
  expect([await live(), await archived()]).toEqual([undefined, expect.anything()]);
});

test("an archived run stays while an agent that does not know the archive is in its namespace", async () => {
  const metadata = { name: "old", namespace, labels: { [labels.runtime]: "other" } };
  await fixture.plane.create(pods, { metadata, spec: { containers } });
  await start({ clusterRetentionSeconds: 0 });
  await failedRun();
  await elapse(60_000);
  expect([await live(), await archived()]).not.toContain(undefined);
  await fixture.plane.client.of(pods).delete(metadata, { gracePeriodSeconds: 0 });
  await elapse(60_000);
  expect(await live()).toBeUndefined();
});

test.each(["down", "full"] as const)(
  "an explicit deletion waits for a limited time, and is reported (%s)",
  async (mode) => {
    failure = mode;
    await start();
    await failedRun();
    await remove();
    await elapse(deletionTimeoutMs - 2000);
    expect(await live()).toBeDefined();
    await elapse(3000);
    expect([await live(), metric("lost_runs_total"), reasons.at(-1)]).toEqual([undefined, 1, "NotArchived"]);
  },
);

test("a deleted run is archived with its deleted steps if the database returns in time", async () => {
  failure = "down";
  await start();
  await failedRun();
  await fixture.plane.client.of(workflowRuns).delete({ namespace, name: "a" }, { propagationPolicy: "Foreground" });
  await elapse(30_000);
  expect((await fixture.plane.client.of(runs).list()).items).toEqual([]);
  failure = undefined;
  await elapse(30_000);
  expect([await live(), (await archived())?.runs.length]).toEqual([undefined, 1]);
});

/** Requests a Retry of the run with this UID, and returns a function that reads the action's status. */
async function retry(uid: string) {
  const { metadata } = await fixture.create("a", "Retry", { workflowRef: { name: "a", uid } });
  return async () => (await fixture.action(metadata.name)).status;
}

test("a Retry of a deleted run waits until that run is archived", async () => {
  failure = "full";
  await start();
  await failedRun();
  const { uid } = (await fixture.target("a")).metadata;
  await remove();
  const result = await retry(uid);
  await elapse(5000);
  failure = undefined;
  await fixture.plane.until(async () => (await result())?.phase !== "Pending");
  expect(await result()).toMatchObject({ phase: "Succeeded", resultingWorkflow: { name: "a" } });
});

test("a record does not expire while a run that was restored from it needs its steps", async () => {
  await start({ clusterRetentionSeconds: 1, retentionSeconds: 100 });
  await fixture.run("a", { build: job(["s"]), deploy: job(["s"], { needs: ["build"] }) });
  await fixture.finish("a", "build", "s");
  await elapse(1000);
  await fixture.finish("a", "deploy", "s", "Failed");
  const { uid } = (await fixture.target("a")).metadata;
  const keptStep = (await fixture.child("a", "build", "s"))?.metadata.uid ?? "";
  await elapse(90_000);
  await retry(uid);
  await elapse(90_000);
  expect(await database.referencedEntries(namespace, [keptStep])).toEqual([keptStep]);
  await fixture.finish("a", "deploy", "s");
  await elapse(60_000);
  expect((await database.list({ limit: 9 })).items).toMatchObject([{ workflowRun: { status: { attempt: 2 } } }]);
  expect(await database.referencedEntries(namespace, [keptStep])).toEqual([keptStep]);
  expect(reasons).not.toContain("PartlyArchived");
});

test.each([1, 2])("a run whose step was deleted before attempt %i was archived is reported", async (attempt) => {
  failure = "down";
  await start();
  await failedRun();
  if (attempt === 2) {
    await elapse(1000);
    await fixture.requestAction("a", "Retry");
    await elapse(1000);
    await fixture.finish("a", "build", "s", "Failed", { exitCode: 1 });
  }

  await fixture.plane.client
    .of(runs)
    .delete((await fixture.child("a", "build", "s"))?.metadata ?? expect.unreachable());
  failure = undefined;
  await start();
  await elapse(61_000);
  expect([await archived(), reasons.at(-1)]).toEqual([expect.anything(), "PartlyArchived"]);
});

test("a step that the cache has missed is not mistaken for a deleted one", async () => {
  await start();
  const { faults } = fixture.plane.api;
  faults.onWatchEvent = ({ resource }) => (resource === "runs.kruntimes.io" ? { drop: true } : undefined);
  await failedRun();
  await elapse(100_000);
  expect((await fixture.status("a")).phase).toBe("Failed");

  faults.onWatchEvent = undefined;
  await start();
  await elapse(1000);
  expect((await archived())?.runs).toHaveLength(1);
  expect(reasons).not.toContain("PartlyArchived");
});

test("a run that has left the cluster is not archived again from a stale cache", async () => {
  failure = "down";
  await start();
  await fixture.plane.create(workflows, { metadata: { name: "w", namespace }, spec: { jobs: { build: job(["s"]) } } });
  await elapse(5000);
  await fixture.plane.create(workflowRuns, {
    metadata: { name: "a", namespace },
    spec: { workflowRef: { name: "w" } },
  });
  await elapse(1000);
  await remove();
  await elapse(1000);

  const { faults } = fixture.plane.api;
  faults.onWatchEvent = ({ resource }) => (resource === "workflowruns.kruntimes.io" ? { drop: true } : undefined);
  faults.onRequest = ({ verb }) => (verb === "patch" ? { kind: "timeoutAfterCommit" } : undefined);
  failure = undefined;
  await start();
  await elapse(1000);
  faults.onRequest = undefined;
  expect(await live()).toBeUndefined();

  const revisions = fixture.plane.client.of(controllerRevisions);
  for (const snapshot of (await revisions.list()).items) await revisions.delete(snapshot.metadata);
  await elapse(100_000);
  expect(reasons).not.toContain("PartlyArchived");
});

test("a large run that lost its pages before it was archived is reported, and is not restored", async () => {
  failure = "down";
  await start();
  const strategy = { matrix: { n: Array.from({ length: maxListedJobs / 2 }, (_, index) => index) } };
  const wide = job([], { strategy, steps: [{ name: "s", if: "false", run: "true" }] });
  const { metadata } = await fixture.run("a", { build: job(["s"]), left: wide, right: wide });
  await fixture.plane.until(async () => (await fixture.child("a", "build", "s")) !== undefined);
  await fixture.finish("a", "build", "s", "Failed");
  await fixture.plane.until(async () => (await fixture.status("a")).phase === "Failed");
  const revisions = fixture.plane.client.of(controllerRevisions);
  for (const page of (await revisions.list()).items) await revisions.delete(page.metadata);
  expect((await fixture.status("a")).jobDetails).toBeDefined();
  await remove();
  failure = undefined;
  await start();
  await elapse(1000);
  const result = await retry(metadata.uid);
  await elapse(1000);
  expect(await result()).toMatchObject({ reason: "NothingToRetry", message: expect.stringContaining("saved copy") });
  expect(await live()).toBeUndefined();
  expect(reasons).toContain("PartlyArchived");
});

test("turning the archive off removes the finalizer and ignores the retention, and turning it on catches up", async () => {
  failure = "down";
  await start();
  await failedRun();
  expect((await live())?.metadata.finalizers).toEqual([archiveFinalizer]);
  await start({ clusterRetentionSeconds: 0 }, false);
  expect((await fixture.target("a")).metadata.finalizers ?? []).toEqual([]);
  failure = undefined;
  await start();
  expect(await archived()).toBeDefined();
});

test("a run that a user deleted from the archive is not archived again", async () => {
  await start();
  await failedRun();
  expect(await database.delete(await uidOf(namespace), (await fixture.target("a")).metadata.uid)).toBe(true);
  await start();
  await remove();
  await elapse(60_000);
  expect([await live(), await archived()]).toEqual([undefined, undefined]);
});

test("a recreated namespace has the earlier runs only after a restore", async () => {
  await start();
  const { client } = fixture.plane;
  const metadata = { name: "team" };
  const { uid } = (await client.of(namespaces).create({ metadata })).metadata;
  await client
    .of(workflowRuns)
    .create({ metadata: { name: "a", namespace: "team" }, spec: { workflowRef: { name: "missing" } } });
  await fixture.plane.until(async () => (await archived("a", "team")) !== undefined);
  await client.of(namespaces).delete(metadata);
  await elapse(10_000);
  await expect(restoreNamespace(client, database, "team", uid)).rejects.toThrow("create it first");
  await client.of(namespaces).create({ metadata });
  expect(await restoreNamespace(client, database, "team")).toContain(`${uid}  runs: 1`);
  await expect(restoreNamespace(client, database, namespace, uid)).rejects.toThrow("no earlier namespace");
  expect(await archived("a", "team")).toBeUndefined();
  await restoreNamespace(client, database, "team", uid);
  expect(await archived("a", "team")).toBeDefined();
});

test("a run that is deleted unfinished stops at once, is archived as failed, and can be retried", async () => {
  await start();
  const { metadata } = await fixture.run("a", {
    build: job(["s"]),
    test: job(["s", "t"]),
    deploy: job(["s"], { needs: ["test"] }),
  });
  await fixture.finish("a", "build", "s");
  await elapse(1000);
  failure = "down";
  await remove();
  await elapse(1000);
  expect(await fixture.child("a", "test", "s")).toBeUndefined();
  failure = undefined;
  await elapse(30_000);
  const record = await archived();
  expect(record?.workflowRun.status).toMatchObject({
    phase: "Failed",
    message: "the WorkflowRun was deleted before it finished",
    jobs: {
      test: { phase: "Cancelled", steps: [{ phase: "Cancelled" }, { phase: "Skipped" }] },
      deploy: { phase: "Skipped" },
    },
  });
  expect(record?.runs.map(({ status }) => status?.phase).sort()).toEqual(["Cancelled", "Succeeded"]);
  await retry(metadata.uid);
  await elapse(1000);
  expect((await fixture.status("a")).jobs).toMatchObject({
    build: { phase: "Succeeded" },
    test: { phase: "Running", attempt: 2 },
  });
});

test("a run that started without the archive is archived if it is deleted while the controller is down", async () => {
  await start({}, false);
  await fixture.run("a", { build: job(["s"]) });
  await start();
  lifetime?.abort();
  await remove();
  await start();
  expect([await live(), (await archived())?.workflowRun.status?.phase]).toEqual([undefined, "Failed"]);
});

test("a run that is deleted without a finalizer is archived as failed", async () => {
  await start();
  await elapse(2000);
  const run = { metadata: { name: "a", namespace }, spec: { jobs: { build: job(["s"]) } } };
  await fixture.plane.client.of(workflowRuns).create(run);
  await remove();
  await elapse(1000);
  expect((await archived())?.workflowRun.status).toMatchObject({ phase: "Failed" });
});

test.each(["a deletion", "a restart"])("a label that is added just before %s finds the archived run", async (event) => {
  await start();
  await failedRun();
  if (event === "a restart") lifetime?.abort();

  await fixture.plane.client
    .of(workflowRuns)
    .patch({ namespace, name: "a" }, { metadata: { labels: { incident: "7" } } });
  await (event === "a restart" ? start({ clusterRetentionSeconds: 0 }) : remove());
  await elapse(30_000);
  expect(await live()).toBeUndefined();
  expect((await database.list({ labelSelector: "incident=7", limit: 9 })).items).toHaveLength(1);
});

const accept = (uid: string) =>
  fixture.plane.client
    .of(leases)
    .patch(archiveLease(), { metadata: { annotations: { [identityAnnotations.accept]: uid } } });
/** Leaves the cluster as a release without archive identities did. */
const removeRecord = () => fixture.plane.client.of(leases).delete(archiveLease());

function review(): Promise<string[]> {
  const { client, clock } = fixture.plane;
  return new ArchiveReader(database, { client, clock, logger, random: seededRandom(1) }).referencedEntries(namespace, [
    "x",
  ]);
}

async function useEmptyDatabase(): Promise<void> {
  await database.close();
  database = sqliteArchive(":memory:");
}

test.each<[string, () => Promise<unknown>]>([
  ["this cluster uses archive", useEmptyDatabase],
  ["this cluster already had an archive", () => removeRecord().then(useEmptyDatabase)],
  ["older copy", async () => database.claim({ ...(await database.identity()), revision: 1 })],
  [
    "belongs to another cluster",
    async () => removeRecord().then(async () => database.claim({ ...(await database.identity()), owner: "other" })),
  ],
])("nothing is deleted until an operator accepts the database (%s)", async (cause, change) => {
  await start();
  await failedRun({ ttlSecondsAfterFinished: 5 });
  lifetime?.abort();
  await change();
  await expect(review()).rejects.toThrow("unavailable");
  await start({ clusterRetentionSeconds: 0 });
  await accept("another");
  await elapse(60_000);
  await expect(review()).rejects.toThrow(cause);
  expect([metric("mismatch"), await live()]).toEqual([1, expect.anything()]);

  await accept((await database.identity()).uid);
  await elapse(60_000);
  expect([metric("mismatch"), await live(), await review()]).toEqual([0, undefined, []]);
  expect(await archived()).toBeDefined();
});

test("the archive of an earlier release is adopted, and correcting the database needs no acceptance", async () => {
  await start();
  lifetime?.abort();
  await removeRecord();
  await database.claim({ ...(await database.identity()), owner: "", revision: 1 });
  const original = database;
  database = sqliteArchive(":memory:");
  await start();
  expect(metric("mismatch")).toBe(1);
  await database.close();
  database = original;
  await start();
  expect([metric("mismatch"), await review()]).toEqual([0, []]);
});

test.each([true, false])(
  "agents keep asking a lost archive until an operator turns it off (recorded: %s)",
  async (isRecorded) => {
    const ignoresArchive = async () =>
      (await fixture.plane.client.of(replicaSets).list()).items.some(({ spec }) => sweepsWithoutArchive(spec.template));
    await start();
    await failedRun({ ttlSecondsAfterFinished: 5 });
    if (!isRecorded) await removeRecord();

    await start({}, false);
    await elapse(60_000);
    expect([metric("mismatch"), await ignoresArchive(), await live()]).toEqual([1, false, expect.anything()]);
    await accept("none");
    await elapse(60_000);
    expect([metric("mismatch"), await ignoresArchive(), await live()]).toEqual([undefined, true, undefined]);
  },
);
