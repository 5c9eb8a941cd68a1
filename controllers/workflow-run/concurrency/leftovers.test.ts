import { expect, onTestFinished, test } from "vitest";
import { createBatchController } from "#add-ons/batches/controller/controller.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import { annotations, labels } from "#api/labels.ts";
import { batches, persistentWorkspaces, runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { createWorkflowRunController } from "#controllers/workflow-run/index.ts";
import { pods } from "#kube/builtin.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { job, namespace } from "#test/support/action-fixture.ts";

const named = (name: string) => ({ name, namespace });
const script = job(["one"]);
const kinds: [string, JobSpec][] = [
  ["a job", script],
  ["a called Workflow", { uses: "inner" }],
  ["a Batch", { "runs-on": "bash", batch: { completions: 1, run: "true" } }],
];

/** The run `holder` holds a group and has one Run. The runs in `waiting` queue behind it. */
async function setUp(work: JobSpec, waiting = ["next"], policy: object = { queue: "max" }) {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  const { client } = plane;
  const template = { spec: { containers: [{ name: "runtime", image: "x" }] } };
  await plane.create(runtimes, { metadata: named("bash"), spec: { template } });
  await plane.create(workflows, { metadata: named("inner"), spec: { jobs: { a: script } } });
  const start = () =>
    plane.start((deps, informers) => [
      createWorkflowRunController(deps, informers, { workspaceTtlSeconds: 3600 }),
      createBatchController(deps, informers),
    ]);
  await start();
  for (const name of ["holder", ...waiting]) {
    const jobs = { a: { ...work, concurrency: { group: "g", ...policy } } };
    await plane.create(workflowRuns, { metadata: named(name), spec: { jobs } });
    await plane.elapse(2000);
  }

  const [run] = (await client.of(runs).list({ namespace })).items;
  if (run === undefined) throw new Error("the holder has no Run");

  const workspace = named(run.spec.workspace?.name ?? "");
  async function nextAfter(ms: number) {
    await plane.elapse(ms);
    return (await plane.find(workflowRuns, "next"))?.status?.concurrency?.[0];
  }

  return { plane, client, run, workspace, start, nextAfter };
}

test.each(kinds.slice(0, 2))(
  "after %s is deleted, the group waits for its agent, even across a restart",
  async (_, work) => {
    const { plane, client, workspace, start, nextAfter } = await setUp(work);
    plane.stopControllers();
    await client.of(workflowRuns).delete(named("holder"));
    await start();
    expect(await nextAfter(60_000)).toMatchObject({
      phase: "Pending",
      message: expect.stringContaining(workspace.name),
    });
    await client.of(persistentWorkspaces).patch(workspace, { metadata: { finalizers: null } });
    expect(await nextAfter(100)).toMatchObject({ phase: "InProgress" });
  },
);

test.each(kinds)("the orphaned work of %s keeps the group", async (_, work) => {
  const { client, nextAfter } = await setUp(work);
  await client.of(workflowRuns).delete(named("holder"), { propagationPolicy: "Orphan" });
  expect(await nextAfter(60_000)).toMatchObject({ phase: "Pending" });
});

test.each([false, true])("the program of a deleted Run gets time to exit (restart: %s)", async (restarts) => {
  const { plane, client, run, start, nextAfter } = await setUp(script);
  if (restarts) plane.stopControllers();

  await client.of(runs).delete(run.metadata);
  if (restarts) await start();

  expect(await nextAfter(9000)).toMatchObject({ phase: "Pending" });
  expect(await nextAfter(1100)).toMatchObject({ phase: "InProgress" });
});

test.each([false, true])("the group also waits for the grace period of the Pod (restart: %s)", async (restarts) => {
  const { plane, client, run, start, nextAfter } = await setUp(script);
  const pod = await plane.create(pods, {
    metadata: { ...named("p"), labels: { [labels.runtime]: "bash" }, annotations: { [annotations.gracePeriod]: "1m" } },
    spec: { containers: [{ name: "runtime", image: "x" }] },
  });
  const status = { phase: "Scheduled", assignedPod: "p", assignedPodUID: pod.metadata.uid } as const;
  await client.of(runs).update({ ...run, status }, "status");
  await plane.elapse(100);
  if (restarts) plane.stopControllers();

  await client.of(runs).delete(run.metadata);
  if (restarts) await start();

  expect(await nextAfter(69_000)).toMatchObject({ phase: "Pending" });
  expect(await nextAfter(1100)).toMatchObject({ phase: "InProgress" });
});

const slowPod = (runtime: string) => ({
  metadata: { ...named("p"), labels: { [labels.runtime]: runtime }, annotations: { [annotations.gracePeriod]: "10m" } },
  spec: { containers: [{ name: "runtime", image: "x" }] },
});

test.each(kinds.slice(0, 2))(
  "after a restart, the group of %s ignores the grace period of other Runtimes",
  async (_, work) => {
    const { plane, client, run, start, nextAfter } = await setUp(work);
    await plane.create(pods, slowPod("other"));
    plane.stopControllers();
    await client.of(runs).delete(run.metadata);
    await start();
    expect(await nextAfter(10_100)).toMatchObject({ phase: "InProgress" });
  },
);

test.each(["holder", "Batch"])(
  "a %s that was deleted during a restart could have used any Runtime",
  async (deleted) => {
    const { plane, client, run, start, nextAfter } = await setUp({
      "runs-on": "bash",
      batch: { completions: 1, run: "true" },
    });
    await plane.create(pods, slowPod("bash"));
    plane.stopControllers();
    if (deleted === "holder") await client.of(workflowRuns).delete(named("holder"));
    else await client.of(batches).delete(named(run.metadata.ownerReferences?.[0]?.name ?? ""));

    await start();
    expect(await nextAfter(609_000)).toMatchObject({ phase: "Pending" });
    expect(await nextAfter(1100)).toMatchObject({ phase: "InProgress" });
  },
);

test("the chunks of a deleted Batch get time to exit", async () => {
  const { client, nextAfter } = await setUp({ "runs-on": "bash", batch: { completions: 1, run: "true" } });
  await client.of(workflowRuns).delete(named("holder"));
  expect(await nextAfter(9000)).toMatchObject({ phase: "Pending" });
  expect(await nextAfter(1100)).toMatchObject({ phase: "InProgress" });
});

test("neither a deleted waiting run nor a user's Run with the annotation delays the next member", async () => {
  const { plane, client, run, nextAfter } = await setUp(script, ["deleted", "next"]);
  await client.of(workflowRuns).patch(named("deleted"), { metadata: { finalizers: ["example.com/keep"] } });
  await client.of(workflowRuns).delete(named("deleted"));
  await plane.create(runs, {
    metadata: { ...named("copy"), annotations: { [annotations.concurrencyGroups]: '["g"]' } },
    spec: { runtime: "bash", source: { inline: "true" } },
  });
  await client.of(runs).patch(run.metadata, { status: { phase: "Cancelled" } }, { subresource: "status" });
  expect(await nextAfter(200)).toMatchObject({ phase: "InProgress" });
});

test.each(kinds)("with a limit, the work of %s does not delay the next member", async (_, work) => {
  const { nextAfter } = await setUp(work, ["next"], { limit: 2 });
  expect(await nextAfter(100)).toMatchObject({ phase: "InProgress" });
});

test.each(kinds)("with a limit, the orphaned work of %s keeps its slot", async (_, work) => {
  const { client, nextAfter } = await setUp(work, ["second", "next"], { limit: 2 });
  await client.of(workflowRuns).delete(named("holder"), { propagationPolicy: "Orphan" });
  expect(await nextAfter(60_000)).toMatchObject({ phase: "Pending" });
});
