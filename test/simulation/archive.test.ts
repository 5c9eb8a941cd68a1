import { expect, test } from "vitest";
import { parse } from "yaml";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import { annotations, labels } from "#api/labels.ts";
import { runs, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { namespaces } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { controllerUser } from "#local/identities.ts";
import { namespace, resourceOf } from "./cluster.ts";
import { explainFailure } from "./failure.ts";
import { createFaultFreeSimulation } from "./fault-free.ts";
import { permissionMismatches } from "./permissions.ts";
import { SimArchive } from "./sim-archive.ts";
import { simulate } from "./simulate.ts";
import { claimName, createClaim, storeIn } from "./workloads/pools.ts";
import { SimulatedUser } from "./workloads/user.ts";

const templates = parse(`
lint:
  jobs: {check: {runs-on: bash, steps: [{name: s, run: sim artifact report}]}}
ci:
  inputs: {code: {default: "1"}}
  jobs:
    call: {uses: lint}
    build: {runs-on: bash, steps: [{name: s, run: sim artifact dist}]}
    test:
      runs-on: bash
      needs: [build, call]
      steps:
        - name: s
          artifacts: [{from: jobs.build.artifacts.dist, path: dist}]
          run: |
            sim output id "\${{ run.uid }}"
            sim exits "\${{ inputs.code }}"
    last: {uses: lint, needs: [test]}
each:
  jobs:
    item: {uses: ci, with: {code: "\${{ matrix.code }}"}, strategy: {fail-fast: false, matrix: {code: [0, 1]}}}
    report: {runs-on: bash, needs: [item], steps: [{name: s, run: sim exits 0}]}
`);
const metadata = { name: "nightly", namespace };
const fixed = { inputs: { code: "0" } };
const other = { jobs: { other: { "runs-on": "bash", steps: [{ name: "s", run: "sim exits 1" }] } } };

/** The job `test` has failed, and the run and its Workflows have left the cluster. */
async function archivedFailure(
  workflow = "ci",
  whileLive?: (simulation: Awaited<ReturnType<typeof createFaultFreeSimulation>>) => Promise<void>,
) {
  const archive = new SimArchive();
  const simulation = await createFaultFreeSimulation({ replicas: 1, artifactStore: storeIn(claimName) }, 100, archive);
  const { cluster } = simulation;
  await createClaim(new SimulatedUser(cluster, "test"));
  for (const name of Object.keys(templates))
    await cluster.user.of(workflows).create({ metadata: { name, namespace }, spec: templates[name] });
  const original = await cluster.user.of(workflowRuns).create({ metadata, spec: { workflowRef: { name: workflow } } });
  await whileLive?.(simulation);
  await simulation.elapse(30_000);
  for (const name of Object.keys(templates)) await cluster.user.of(workflows).delete({ name, namespace });
  expect(cluster.objects(workflowRuns)).toEqual([]);
  const started: (string | undefined)[] = [];
  cluster.addRules({
    change({ type, resource, object }) {
      if (type === "ADDED" && resource === resourceOf(runs)) started.push(object.metadata.labels?.[labels.job]);
    },
  });
  const { uid } = original.metadata;
  let count = 0;
  return {
    ...simulation,
    archive,
    uid,
    started,
    scope: (await cluster.user.of(namespaces).get({ name: namespace })).metadata.uid,
    live: () => cluster.object(workflowRuns, "nightly"),
    /** Creates a Retry, and returns a function that reads its status. */
    async retry(spec: Partial<WorkflowActionSpec> = {}) {
      const name = `retry-${++count}`;
      await cluster.user.of(workflowActions).create({
        metadata: { name, namespace },
        spec: { action: "Retry", workflowRef: { name: "nightly", uid }, retry: fixed, ...spec },
      });
      return () => cluster.object(workflowActions, name)?.status;
    },
  };
}

test("two simultaneous Retries recreate one run, which keeps its successful jobs and called runs", async () => {
  using t = await archivedFailure();
  const first = await t.retry();
  const second = await t.retry();
  await t.elapse(3000);
  expect(first()).toMatchObject({
    phase: "Succeeded",
    resultingWorkflow: { name: "nightly", uid: t.live()?.metadata.uid },
  });
  expect(second()).toMatchObject({ reason: "NameCollision", message: expect.stringContaining("another Retry") });
  expect(t.live()?.status).toMatchObject({ phase: "Succeeded", attempt: 2, restoredFrom: { uid: t.uid } });
  expect(t.started).toEqual(["test", "check"]);
  const called = t.cluster.object(workflowRuns, t.live()?.status?.jobs?.call?.workflowRunName ?? "");
  expect(called?.status).toMatchObject({ phase: "Succeeded", jobs: { check: { artifacts: { report: {} } } } });
});

test("a restored run and its called runs keep the record of their exec commands", async () => {
  const exec = { time: "2026-01-01T00:00:00Z", job: "check", user: "ann", run: "exec-1", command: "vi plan" };
  const recorded = { [annotations.execs]: JSON.stringify([exec]) };
  using t = await archivedFailure("ci", async ({ cluster, elapse }) => {
    while (cluster.objects(workflowRuns).length < 2) await elapse(5);
    for (const run of cluster.objects(workflowRuns))
      await cluster.user.of(workflowRuns).patch(run.metadata, { metadata: { annotations: recorded } });
  });
  await t.retry();
  await t.elapse(3000);
  const called = t.cluster.object(workflowRuns, t.live()?.status?.jobs?.call?.workflowRunName ?? "");
  expect([t.live()?.metadata.annotations, called?.metadata.annotations]).toMatchObject([recorded, recorded]);
});

test("after the sweep, a Retry repeats only the failed job of a call, and a Skip continues after the call", async () => {
  using t = await archivedFailure("each");
  await t.elapse(140_000);
  const retried = await t.retry({ retry: {} });
  await t.elapse(3000);
  const workflowRef = retried()?.resultingWorkflow ?? expect.unreachable();
  const called = t.cluster.object(workflowRuns, t.live()?.status?.jobs?.["item.1"]?.workflowRunName ?? "");
  // The step has an exit code, so it has received the artifact of the kept job.
  expect(called?.status?.jobs?.test).toMatchObject({ attempt: 2, steps: [{ exitCode: 1 }] });
  await t.elapse(30_000);
  expect(t.live()).toBeUndefined();
  const spec = { action: "Skip", workflowRef, skip: { nodeFieldSelector: "name=item.1" } };
  await t.cluster.user.of(workflowActions).create({ metadata, spec });
  await t.elapse(3000);
  expect(t.live()?.status).toMatchObject({ phase: "Succeeded", attempt: 3 });
  expect(t.started).toEqual(["test", "report"]);
});

test("a restored run can be retried again, and its data is swept only after its last record is deleted", async () => {
  using t = await archivedFailure();
  const stored = async () => (await Array.fromAsync(t.node.storeOf("cluster", claimName).list())).length;
  const first = await t.retry({ retry: {} });
  await t.elapse(2000);
  const workflowRef = first()?.resultingWorkflow ?? expect.unreachable();
  await t.retry({ retry: {}, workflowRef: { name: "nightly" } });
  await t.elapse(30_000);
  await t.archive.database.delete(t.scope, t.uid);
  await t.elapse(140_000);
  await t.retry({ workflowRef });
  await t.elapse(3000);
  const { status } = t.live() ?? {};
  expect(status).toMatchObject({
    phase: "Succeeded",
    attempt: 4,
    jobs: { test: { steps: [{ outputs: { id: t.uid } }] } },
  });
  const keptStep = { kind: "Run", name: status?.jobs?.build?.steps?.[0]?.runName ?? "" } as const;
  expect(await t.archive.database.find(t.scope, keptStep)).toBeDefined();

  await t.elapse(30_000);
  for (const uid of t.archive.records.keys()) await t.archive.database.delete(t.scope, uid);
  t.archive.isDown = true;
  await t.elapse(140_000);
  expect(await stored()).toBe(3);
  t.archive.isDown = false;
  await t.elapse(70_000);
  expect(await stored()).toBe(0);
});

test("a Retry stays pending while the archive is down, and other actions do not", async () => {
  using t = await archivedFailure();
  t.archive.isDown = true;
  const pinned = await t.retry();
  const byName = await t.retry({ workflowRef: { name: "nightly" } });
  await t.elapse(50_000);
  expect(pinned()).toMatchObject({ phase: "Pending", reason: "ArchiveUnavailable" });
  expect(byName()?.phase).toBe("Failed");
  t.archive.isDown = false;
  await t.elapse(31_000);
  expect(pinned()?.phase).toBe("Succeeded");
});

test("a rejected Retry creates nothing, and leaves a run with the same name alone", async () => {
  using t = await archivedFailure();
  const { name, uid } = t.archive.records.get(t.uid)?.calledRuns[0]?.metadata ?? expect.unreachable();
  const results = [
    await t.retry({ workflowRef: { name: "nightly" } }),
    await t.retry({ workflowRef: { name: "weekly", uid: t.uid } }),
    await t.retry({ workflowRef: { name, uid } }),
    await t.retry({ retry: { inputs: { unknown: "1" } } }),
  ];
  await t.elapse(1000);
  expect(results.map((read) => read()?.reason)).toEqual([
    "WorkflowNotFound",
    "WorkflowNotFound",
    "NothingToRetry",
    "InvalidInputs",
  ]);
  expect(t.cluster.objects(workflowRuns)).toEqual([]);

  await t.cluster.user.of(workflowRuns).create({ metadata, spec: other });
  await t.elapse(3000);
  const before = t.live();
  const collision = await t.retry();
  await t.elapse(1000);
  expect([collision()?.reason, t.live()]).toEqual(["NameCollision", before]);
});

test("a Retry does not see the runs of an earlier namespace with the same name", async () => {
  using t = await archivedFailure();
  await t.archive.database.reassign(t.scope, "earlier");
  const result = await t.retry();
  await t.elapse(1000);
  expect(result()?.reason).toBe("WorkflowNotFound");
});

test.each([false, true])(
  "a run that only claims to be restored gets no results (a Retry is pending: %s)",
  async (isPending) => {
    using t = await archivedFailure();
    t.archive.isDown = true;
    if (isPending) await t.retry();

    await t.elapse(1000);
    // The webhook admits this user, as the API server admits everybody while the webhook is unavailable.
    const forged = await createClient(memoryTransport(t.cluster.api.as(controllerUser), t.cluster.clock))
      .of(workflowRuns)
      .create({ metadata: { ...metadata, annotations: { [annotations.restoredFrom]: t.uid } }, spec: other });
    t.archive.isDown = false;
    await t.elapse(30_000);
    expect([t.live(), t.archive.records.has(forged.metadata.uid)]).toEqual([undefined, false]);
    expect(t.started).toEqual(isPending ? ["test", "check"] : []);
  },
);

test("a Retry that fails starts no job, even if the write that restores its run arrives late", async () => {
  using t = await archivedFailure();
  const { faults } = t.cluster.api;
  const usualFaults = faults.onRequest;
  faults.onRequest = ({ verb, name }) =>
    name === metadata.name && ["update", "delete"].includes(verb) ? { kind: "delay", ms: 45_000 } : undefined;
  await t.retry();
  await t.elapse(10_000);
  await t.archive.database.delete(t.scope, t.uid);
  await t.elapse(30_000);
  faults.onRequest = usualFaults;
  await t.elapse(120_000);

  const { status } = t.cluster.lastVersion(workflowActions, "retry-1") ?? {};
  expect(status?.phase).toBe(t.started.length > 0 ? "Succeeded" : "Failed");
});

test("a crash after every single write still creates one run", async () => {
  using t = await archivedFailure();
  const result = await t.retry();
  let crashes = 0;
  t.cluster.addRules({
    change({ resource }) {
      if (result()?.phase !== "Pending" || !/workflow|controllerrevisions/.test(resource)) return;

      crashes++;
      for (const proc of t.cluster.processes) if (proc.kind === "controllers") proc.end();
    },
  });
  await t.elapse(300_000);
  expect(crashes).toBeGreaterThanOrEqual(6);
  expect([...t.archive.records.values()].map(({ workflowRun }) => workflowRun.status?.phase)).toEqual([
    "Failed",
    "Succeeded",
  ]);
  expect(t.started).toEqual(["test", "check"]);
});

test("with faults, restored runs satisfy all rules", async () => {
  // Any change to the code alters what a seed generates, so more simulations run until a Retry meets an outage.
  let hasOutage = false;
  for (let seed = 1; !hasOutage && seed <= 6; seed++) {
    const options = { seed, archive: true };
    const result = await simulate(options);
    if (result.violations.length > 0) expect.fail(await explainFailure(result, options));

    expect(permissionMismatches(result.usedPermissions).filter((each) => each.includes("may not"))).toEqual([]);
    hasOutage = result.eventCounts.has("WorkflowAction Pending ArchiveUnavailable");
  }

  expect(hasOutage).toBe(true);
});
