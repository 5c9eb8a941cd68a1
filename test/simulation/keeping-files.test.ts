/** Workspaces survive long Runs, errors of the store and the deletion of their Runtime, in virtual time. */
import { expect, test } from "vitest";
import { persistentWorkspaces, runs, runtimes } from "#api/resources.ts";
import { saves } from "#cli/doctor/saves.ts";
import { StoreRefusedError } from "#stores/port.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { cluster, gate, minute, read, write } from "./saving-cluster.ts";
import { namespace } from "./world.ts";

const long = { name: "long", run: "sim hangs-until 2" };
const retried = { ...long, retry: { attempts: 2 } };
const denied = new StoreRefusedError("bucket files denied access");
const gib = 1024 ** 3;

type Cluster = Awaited<ReturnType<typeof cluster>>;

/** Starts a Run that outlasts any drain, in a Retain workspace with the same name. */
async function startBusy({ world, until }: Cluster, name: string): Promise<void> {
  const metadata = { name, namespace };
  await world.user.of(persistentWorkspaces).create({ metadata, spec: { runtime: "bash", cleanupPolicy: "Retain" } });
  await world.user
    .of(runs)
    .create({ metadata, spec: { runtime: "bash", workspace: { name }, source: { inline: long.run } } });
  await until(() => world.object(runs, name)?.status?.phase === "Running");
}

const isSaved = ({ world }: Cluster, name: string): boolean =>
  world.object(persistentWorkspaces, name)?.status?.save?.archive !== undefined;

async function doctorFindings({ world }: Cluster): Promise<string[]> {
  const { user: client, clock } = world;
  const findings = await saves({ client, clock, random: seededRandom(1), namespace, only: namespace, version: "" });
  return findings.map(({ text }) => text);
}

test.each([
  ["is repeated if it has a retry", retried, "Succeeded", ["write", "long", "long", "read"]],
  ["is otherwise followed by its cleanup", long, "Failed", ["write", "long", "read"]],
])("a step that outlasts a drain %s", async (_, step, phase, started) => {
  using calm = await cluster({ drain: { timeout: "20s" } });
  await calm.start([write, step, read]);
  await calm.until(() => calm.started.includes("long"));
  await calm.deletePods();
  await calm.elapse(19_000);
  expect(calm.world.objects(runs).map(({ status }) => status?.phase)).toContain("Running");
  expect(await calm.ended()).toMatchObject({ phase, attempt: 1, steps: [{}, {}, { outputs: { color: "green" } }] });
  expect(calm.started).toEqual(started);
});

test.each([
  ["a long grace period of the step", { drain: { timeout: "0s" }, terminationGracePeriod: "90s" }, {}],
  ["a short grace period of the Pod", { terminationGracePeriod: "90s" }, { gracePeriodSeconds: 10 }],
])("a first step that ignores SIGTERM moves despite %s", async (_, spec, options) => {
  using calm = await cluster(spec);
  await calm.start([{ ...retried, run: `${long.run}\nsim ignores-sigterm` }]);
  await calm.deletePods(options);
  expect(await calm.ended()).toMatchObject({ phase: "Succeeded", moves: [{ reason: "PodDeletion" }] });
});

test("busy workspaces are saved in the order of their sizes, and other Runs get the whole drain", async () => {
  using calm = await cluster({ capacity: { resources: { runs: 4 } } });
  const sizes = { large: 3 * gib, medium: 2 * gib, small: 0 };
  const names = Object.keys(sizes);
  calm.node.bytesOf = (path) =>
    Object.entries(sizes).find(([name]) => path.endsWith(`/.kruntimes/persistent/${name}`))?.[1] ?? 0;
  for (const name of names) await startBusy(calm, name);
  await calm.submit(4.9 * minute);
  await calm.elapse(1000);
  await calm.deletePods();
  const saved: string[][] = [];
  for (const minutes of [2, 1, 1.5, 1]) {
    await calm.elapse(minutes * minute);
    saved.push(names.filter((name) => isSaved(calm, name)));
  }
  expect(saved).toEqual([[], ["large"], ["large", "medium"], names]);
  expect(calm.world.object(runs, "large")?.status?.reason).toBe("PodDeleted");
  expect(calm.world.object(runs, "run-1")?.status?.phase).toBe("Succeeded");
});

test("a step whose workspace is too large to save gets the whole drain", async () => {
  using calm = await cluster();
  calm.node.bytesOf = () => 11 * gib;
  await calm.start([{ name: "build", run: `sim lasts ${4 * minute}` }]);
  await calm.deletePods();
  expect(await calm.ended()).toMatchObject({ phase: "Succeeded" });
});

test("a task is stopped at the drain timeout while the agent waits for the controller to request a save", async () => {
  using calm = await cluster({ drain: { timeout: "5s" } });
  await startBusy(calm, "data");
  calm.components.stopControllers();
  await calm.elapse(1000);
  await calm.deletePods();
  await calm.elapse(10_000);
  expect(calm.world.object(persistentWorkspaces, "data")?.status?.save).toBeUndefined();
  expect(calm.world.object(runs, "data")?.status).toMatchObject({ phase: "Failed", reason: "PodDeleted" });
});

test.each(["save", "restore"])("a %s that the store rejects is reported and retried", async (transfer) => {
  using calm = await cluster({ drain: { timeout: "5s" } });
  await calm.start([write, gate, read]);
  await calm.until(() => calm.job()?.phase === "Suspended");
  if (transfer === "save") calm.node.breakStore(20_000, denied);
  await calm.deletePods();
  await calm.elapse(2000);
  if (transfer === "restore") calm.node.breakStore(20_000, denied);
  await calm.act("Resume");
  await calm.elapse(10_000);
  expect(calm.job()?.message).toContain(`retrying the ${transfer} of the job's files: ${denied.message}`);
  expect(await doctorFindings(calm)).toEqual([
    expect.stringContaining(`/ci cannot be ${transfer}d: ${denied.message}`),
  ]);
  await calm.expectToContinue();
  expect(await doctorFindings(calm)).toEqual([]);
});

test("a Runtime names its saved jobs and workspaces for as long as they need its store", async () => {
  using calm = await cluster({ drain: { timeout: "5s" } });
  const savedWork = () => calm.world.object(runtimes, "bash")?.status?.savedWork;
  await calm.start([write, gate, read]);
  await startBusy(calm, "data");
  await calm.deletePods();
  await calm.elapse(10_000);
  expect(savedWork()).toEqual({ count: 2, names: ["job ci/build", "workspace data"] });
  await calm.world.user.of(persistentWorkspaces).delete({ name: "data", namespace });
  await calm.act("Resume");
  expect(await calm.ended()).toMatchObject({ phase: "Succeeded" });
  expect(savedWork()).toBeUndefined();
});

test("a Runtime does not name a saved job that has succeeded without needing its files again", async () => {
  using calm = await cluster();
  await calm.start([write, gate]);
  await calm.deletePods();
  await calm.until(() => calm.world.object(runtimes, "bash")?.status?.savedWork);
  await calm.act("Resume");
  expect(await calm.ended()).toMatchObject({ phase: "Succeeded" });
  await calm.elapse(10_000);
  expect(calm.world.object(runtimes, "bash")?.status?.savedWork).toBeUndefined();
});

test("a Runtime does not name a job that has succeeded on a terminating Pod", async () => {
  using calm = await cluster();
  await calm.start([write]);
  await calm.deletePods();
  expect(await calm.ended()).toMatchObject({ phase: "Succeeded" });
  await calm.elapse(10_000);
  expect(calm.workspace()?.status?.save?.archive).toBeDefined();
  expect(calm.world.object(runtimes, "bash")?.status?.savedWork).toBeUndefined();
});

test.each([true, false])("a deleted Runtime follows saveWorkspaces: %s, also after a crash", async (saveWorkspaces) => {
  using calm = await cluster({ drain: { timeout: "5s" }, saveWorkspaces: !saveWorkspaces });
  await startBusy(calm, "data");
  await calm.change({ saveWorkspaces });
  await calm.elapse(1000);
  for (const life of [...calm.world.lives]) if (life.kind === "controllers") life.end();
  await calm.world.user.of(runtimes).delete({ name: "bash", namespace });
  await calm.elapse(minute);
  expect([calm.pods(), isSaved(calm, "data")]).toEqual([[], saveWorkspaces]);
});
