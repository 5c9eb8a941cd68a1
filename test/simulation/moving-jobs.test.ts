/** Replaces the Pods of jobs and workspaces, with all components and the default timeouts in virtual time. */
import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, runs, workflowRuns } from "#api/resources.ts";
import { parseArchive } from "#api/workspaces/archive.ts";
import { pendingRestore, pendingSave } from "#api/workspaces/save.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { only } from "#stores/streams.ts";
import { oversizedJobs } from "#test/support/large-workflows.ts";
import { cluster, gate, minute, read, write } from "./saving-cluster.ts";
import { storeIn } from "./workloads/pools.ts";
import { namespace } from "./world.ts";

const newImage = { template: { spec: { containers: [{ name: "runtime", image: "bash:6" }] } } };

test.each([
  ["a rollout", newImage],
  ["a scale-down", { replicas: 0 }],
])("%s waits for a long step and the rest of its job, and the Runtime is ready meanwhile", async (_, change) => {
  using calm = await cluster({ saveWorkspaces: false });
  await calm.start([{ ...write, run: `${write.run}\nsim lasts ${12 * minute}` }, read]);
  await calm.change(change);
  await calm.elapse(10_000);
  expect(calm.condition("Ready")?.status).toBe("True");
  const [, deadline = ""] =
    /held by Run ci-build-write\S* until (\S+)/.exec(calm.condition("Progressing")?.message ?? "") ?? [];
  expect(Math.round((Date.parse(deadline) - calm.world.clock.now()) / minute)).toBe(360);
  await calm.expectToContinue();
  await calm.until(() => calm.condition("Progressing")?.status === "False");
});

test("a job moves when the rollout has waited long enough, and reports the change of image", async () => {
  using calm = await cluster({ drain: { timeout: "10s" }, rollout: { waitTimeout: "30s" } });
  await calm.start([write, gate, read]);
  await calm.change(newImage);
  await calm.elapse(25_000);
  expect(calm.job()?.moves).toBeUndefined();
  await calm.elapse(10_000);
  await calm.act("Resume");
  await calm.expectToContinue();
  expect(calm.job()?.moves).toMatchObject([{ reason: "PodDeletion", previousImage: "bash:5" }]);
});

test("a queued job does not hold an old Pod, and starts on a new Pod", async () => {
  using calm = await cluster({ saveWorkspaces: false });
  await calm.start([{ name: "write", run: "sim fails-until 9" }], { retry: { attempts: 2, backoff: "50s" } });
  await calm.until(() => calm.job()?.phase === "Queued");
  await calm.elapse(2000);
  const old = calm.pods()[0]?.metadata.name;
  await calm.change(newImage);
  await calm.elapse(20_000);
  const names = calm.pods().map(({ metadata }) => metadata.name);
  expect([calm.job()?.phase, names.includes(old ?? "")]).toEqual(["Queued", false]);
  await calm.ended();
  expect(new Set(calm.world.objects(runs).map(({ status }) => status?.assignedPod))).toEqual(new Set([old, ...names]));
});

test("a job that is already at its gate releases its Pod when saving is turned on", async () => {
  using calm = await cluster({ saveWorkspaces: false });
  await calm.start([write, gate, read]);
  await calm.elapse(minute);
  await calm.change({ saveWorkspaces: true });
  await calm.elapse(10 * minute);
  expect(calm.job()?.moves).toMatchObject([{ reason: "Requested" }]);
});

test.each(["small", "large"])(
  "a job of a %s run moves, continues from its failed step, and moves again",
  async (size) => {
    using calm = await cluster();
    const { world } = calm;
    const metadata = { name: "ci", namespace };
    const check = { name: "verify", run: "sim lasts 2000\nsim exits ${{ run.attempt == 1 && 1 || 0 }}" };
    const build = { "runs-on": "bash", steps: [write, gate, check, { name: "read", run: read.run }] };
    const wide = oversizedJobs("sim output n 1", "sim lasts").build;
    const jobs = { build, ...(size === "large" && wide && { wide }) };
    const status = () => world.object(workflowRuns, "ci")?.status;
    await world.user.of(workflowRuns).create({ metadata, spec: { jobs } });
    await calm.until(() => calm.job()?.phase === "Suspended" && status()?.jobs?.wide?.phase !== "Running", 1000);
    await calm.deletePods();
    await calm.until(
      () => !world.objects(persistentWorkspaces).some((one) => one.metadata.labels?.[labels.job] === "build"),
    );
    await calm.sweep();
    await calm.act("Resume");
    await calm.until(() => status()?.phase === "Failed");
    await calm.act("Retry", { retry: { fromFailedStep: true } });
    await calm.until(() => calm.started.at(-2) === "verify");
    await calm.deletePods();
    await calm.until(() => status()?.phase === "Succeeded");
    expect(status()?.jobDetails !== undefined).toBe(size === "large");
    expect(calm.started.filter((name) => build.steps.some((step) => step.name === name))).toEqual([
      "write",
      "verify",
      "verify",
      "read",
    ]);
    expect((await world.user.of(workflowRuns).get(metadata)).status?.jobs?.build).toMatchObject({
      attempt: 2,
      moves: [{ reason: "PodDeletion" }, { reason: "PodDeletion" }],
      steps: [{}, {}, {}, { outputs: { color: "green" } }],
    });
  },
);

test("saveWorkspaces adds no API write to a job that does not move", async () => {
  async function writes(saveWorkspaces: boolean): Promise<string[]> {
    using calm = await cluster({ saveWorkspaces });
    await calm.elapse(2000);
    const changes: string[] = [];
    calm.world.addRules({ change: ({ type, resource }) => void changes.push(`${type} ${resource}`) });
    await calm.start([write, read]);
    await calm.expectToContinue();
    expect(await calm.store.list()).toEqual([]);
    return changes.sort();
  }
  expect(await writes(true)).toEqual(await writes(false));
});

test.each([
  ["Resume", "Succeeded"],
  ["Stop", "Cancelled"],
])("a job at a gate lets its Runtime scale to zero, and has its files after a %s", async (action, phase) => {
  using calm = await cluster({ autoscaling: { minReplicas: 0, maxReplicas: 1, idleTimeout: "5s" } });
  await calm.start([write, gate, read]);
  await calm.elapse(9 * minute);
  expect(calm.pods()).toHaveLength(1);
  await calm.elapse(2 * minute);
  expect([calm.pods(), calm.workspace(), calm.job()?.phase]).toEqual([[], undefined, "Suspended"]);
  await calm.sweep();
  await calm.act(action);
  await calm.expectToContinue(phase);
  await calm.sweep();
  expect(await calm.store.list()).toEqual([]);
});

test("a job that cannot be saved at its gate stays, says why, and continues on its Pod", async () => {
  using calm = await cluster();
  await calm.start([write, gate, read]);
  calm.node.breakStore(60 * minute);
  await calm.until(() => calm.job()?.cannotMove, 5000);
  await calm.act("Resume");
  await calm.expectToContinue();
  expect([calm.job()?.moves, calm.workspace()?.spec.save]).toEqual([undefined, undefined]);
});

test("a step moves between two of its attempts", async () => {
  using calm = await cluster();
  await calm.start([{ ...write, run: `${write.run}\nsim fails-until 2`, retry: { attempts: 2 } }, read]);
  await calm.deletePods();
  expect(await calm.ended()).toMatchObject({ phase: "Succeeded", moves: [{ reason: "PodDeletion" }] });
  expect(calm.started).toEqual(["write", "write", "read"]);
});

/** Leaves a job in a save or a restore that is waiting for the store. */
async function during(transfer: string) {
  const calm = await cluster();
  await calm.start([write, gate, read]);
  if (transfer === "save") calm.node.breakStore(2 * minute);
  await calm.deletePods();
  await calm.until(() => calm.job()?.phase === "Suspended" && (transfer === "save" || calm.job()?.savedFiles));
  calm.node.breakStore(2 * minute);
  await calm.act("Resume");
  await calm.elapse(3000);
  const workspace = calm.workspace() ?? expect.unreachable();
  expect(transfer === "save" ? pendingSave(workspace.status) : pendingRestore(workspace)).toBeDefined();
  expect(calm.job()?.reason).toBe("WorkspaceInTransfer");
  return calm;
}

test.each([
  ["controllers", "save"],
  ["controllers", "restore"],
  ["agent", "restore"],
])("a job continues after an outage of the store and a crash of the %s during its %s", async (kind, transfer) => {
  using calm = await during(transfer);
  const victims = [...calm.world.lives].filter((life) => life.kind === kind);
  expect(victims).toHaveLength(1);
  victims[0]?.end();
  await calm.expectToContinue();
});

test("a job whose new Pod is lost during the restore uses another Pod", async () => {
  using calm = await during("restore");
  await calm.deletePods({ gracePeriodSeconds: 0 });
  await calm.expectToContinue();
});

test("a job whose Pod is lost during the save fails with that reason", async () => {
  using calm = await during("save");
  await calm.deletePods({ gracePeriodSeconds: 0 });
  expect(await calm.ended()).toMatchObject({
    reason: "WorkspaceLost",
    message: expect.stringContaining("before the save had finished"),
  });
  expect(calm.started).toEqual(["write"]);
});

test.each(["missing", "empty"])("no step starts if the archive is %s", async (damage) => {
  using calm = await during("restore");
  const { name } = parseArchive(calm.workspace()?.spec.restoreFrom?.archive ?? "");
  calm.node.breakStore(0);
  await (damage === "missing"
    ? calm.store.delete([name])
    : calm.store.put(name, only(Buffer.alloc(1024)), { maxBytes: 1024 }));
  expect(await calm.ended()).toMatchObject({
    reason: "WorkspaceLost",
    message: expect.stringContaining("could not be restored"),
  });
  expect(calm.started).toEqual(["write"]);
});

/** Leaves a job at its gate, with its files in the store. */
async function savedAtGate(steps: NonNullable<JobSpec["steps"]>) {
  const calm = await cluster();
  await calm.start(steps);
  await calm.deletePods();
  await calm.until(() => calm.job()?.savedFiles && calm.workspace() === undefined);
  return calm;
}

test.each(["the store", "a Pod"])("a stopped job cleans up after it has waited six minutes for %s", async (cause) => {
  using calm = await savedAtGate([write, gate, read]);
  if (cause === "a Pod") await calm.change({ replicas: 0 });
  else calm.node.breakStore(6 * minute);
  await calm.elapse(1000);
  await calm.act("Stop");
  await calm.elapse(5.5 * minute);
  expect(calm.started).toEqual(["write"]);
  await calm.change({ replicas: 1 });
  await calm.expectToContinue("Cancelled");
});

test("the time for cleanup continues after a restore", async () => {
  using calm = await savedAtGate([write, gate, { ...read, run: `sim lasts ${20 * minute}` }]);
  calm.node.breakStore(2 * minute);
  await calm.act("Stop");
  await calm.until(() => calm.started.includes("read"), 1000);
  await calm.elapse(4.5 * minute);
  expect(calm.job()?.phase).toBe("Stopping");
  await calm.elapse(minute);
  expect(calm.job()?.phase).toBe("Cancelled");
});

test("a stopped job ends if it never gets a Pod for its saved files", async () => {
  using calm = await savedAtGate([write, gate, read]);
  await calm.change({ replicas: 0 });
  await calm.elapse(1000);
  await calm.act("Stop");
  await calm.elapse(66 * minute);
  expect([calm.job()?.phase, calm.started]).toEqual(["Cancelled", ["write"]]);
});

const lastStep = { name: "read", run: read.run };

async function retryFromFailedStep(calm: Awaited<ReturnType<typeof cluster>>): Promise<void> {
  await calm.sweep();
  await calm.act("Retry", { retry: { fromFailedStep: true } });
  await calm.until(() => calm.job()?.attempt === 2);
}

const continued = { phase: "Succeeded", attempt: 2, steps: [{}, {}, { outputs: { color: "green" } }] };

test("a job that ends while its files are in the store continues from its failed step", async () => {
  using calm = await savedAtGate([write, gate, lastStep]);
  await calm.act("Stop");
  await calm.ended();
  await calm.elapse(minute);
  await retryFromFailedStep(calm);
  await calm.until(() => calm.job()?.phase === "Suspended");
  await calm.act("Resume");
  expect([await calm.ended(), calm.started]).toMatchObject([continued, ["write", "read"]]);
  await calm.sweep();
  expect(await calm.store.list()).toEqual([]);
});

test("a job whose restore has failed continues from its failed step when the archive is back", async () => {
  using calm = await savedAtGate([write, gate, lastStep]);
  await calm.world.user.of(persistentVolumeClaims).create({
    metadata: { name: "other", namespace },
    spec: { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } },
  });
  await calm.change({ artifactStore: storeIn("other") });
  await calm.elapse(5000);
  await calm.act("Resume");
  expect(await calm.ended()).toMatchObject({ message: expect.stringContaining("could not be restored") });
  await calm.change({ artifactStore: storeIn("artifacts") });
  await calm.elapse(5000);
  await retryFromFailedStep(calm);
  expect([await calm.ended(), calm.started]).toMatchObject([continued, ["write", "read"]]);
});

test.each([
  ["during", 10_000],
  ["after", 0],
])("a job that fails on a terminating Pod can be continued %s its save", async (_, outageMs) => {
  using calm = await cluster();
  const verify = { name: "verify", run: "sim lasts 2000\nsim exits ${{ run.attempt == 1 && 1 || 0 }}" };
  await calm.start([write, verify, lastStep]);
  await calm.until(() => calm.started.includes("verify"));
  calm.node.breakStore(outageMs);
  await calm.deletePods();
  await calm.ended();
  await calm.elapse(2000);
  expect(pendingSave(calm.workspace()?.status) !== undefined).toBe(outageMs > 0);
  await calm.act("Retry", { retry: { fromFailedStep: true } });
  await calm.until(() => calm.job()?.attempt === 2);
  expect([await calm.ended(), calm.started]).toMatchObject([continued, ["write", "verify", "verify", "read"]]);
});

test("a rollout saves a user's workspace, which is lost and can be restored as a new workspace", async () => {
  using calm = await cluster();
  const { world } = calm;
  async function use(name: string, spec: object): Promise<void> {
    const metadata = { name, namespace };
    await world.user.of(persistentWorkspaces).create({ metadata, spec: { runtime: "bash", ...spec } });
    await world.user.of(runs).create({
      metadata,
      spec: { runtime: "bash", workspace: { name }, source: { inline: `sim file ${name} text` } },
    });
    await calm.until(() => world.object(runs, name)?.status?.phase === "Succeeded");
  }
  const history = (name: string) =>
    world.object(persistentWorkspaces, name)?.status?.history?.map(({ event }) => event);
  await use("old", { cleanupPolicy: "Retain" });
  calm.node.breakStore(90_000);
  await calm.change(newImage);
  await calm.until(() => calm.workspace()?.status?.phase === "Lost", 1000);
  await calm.sweep();
  await use("new", { restoreFrom: { name: "old", archive: calm.workspace()?.status?.save?.archive } });
  expect(history("old")).toEqual(["BIND", "SAVE_NEEDED", "SAVE_FAILED", "SAVE_NEEDED", "SAVED", "LOSE"]);
  expect(history("new")).toEqual(["BIND", "RESTORED"]);
});
