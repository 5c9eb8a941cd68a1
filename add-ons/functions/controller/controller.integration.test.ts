/** The commits of revisions and the records of past replicas, with the test in the role of the scheduler and the agents. */
import { expect, onTestFinished, test } from "vitest";
import { replicasPerPage } from "#api/functions/past-replicas.ts";
import { maxReplicaPages } from "#api/kinds/function.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import { replicaName } from "#api/names.ts";
import { functions, runs } from "#api/resources.ts";
import { loadPastReplicas } from "#clients/past-replicas.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import type { EffectDeps } from "./effects.ts";
import { createFunctionController } from "./index.ts";
import { recordReplicas } from "./past-replicas.ts";

const ref = { name: "api", namespace: "default" };
const [first, second] = ["1".repeat(40), "2".repeat(40)];
const source = { repoURL: "https://example.com/api.git", commitSHA: "main" };
const template = { spec: { runtime: "bash", source, mode: { function: { handler: "main.handle" } } } };

async function start(replicas: number) {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  const { client } = plane;
  const owner = await client.of(functions).create({ metadata: ref, spec: { replicas, template } });
  const deps = Promise.withResolvers<EffectDeps>();
  await plane.start((controllerDeps, informers) => {
    deps.resolve({ ...controllerDeps, informers });
    return [createFunctionController(controllerDeps, informers, undefined)];
  });
  return {
    plane,
    owner,
    deps: await deps.promise,
    current: () => client.of(functions).get(ref),
    /** Returns the ref that each replica fetches. */
    async refs() {
      await plane.elapse(5000);
      const { items } = await client.of(runs).list({ namespace: ref.namespace });
      return items.map(({ spec }) => (spec.termination ? "retired" : spec.source?.commitSHA));
    },
    async advance(index: number, ...statuses: RunStatus[]) {
      await plane.elapse(5000);
      let run = await client.of(runs).get({ ...ref, name: replicaName(owner.metadata, index) });
      for (const status of [{ phase: "Scheduled" } as const, ...statuses])
        run = await client.of(runs).update({ ...run, status }, "status");
    },
  };
}

test("the other replicas wait until the first replica has reported its commit", async () => {
  const fn = await start(3);
  expect(await fn.refs()).toEqual(["main"]);
  await fn.advance(1, { phase: "Running", commit: first });
  expect(await fn.refs()).toEqual(["main", first, first]);
});

test("a revision that failed to load is retried with the same commit", async () => {
  const fn = await start(1);
  await fn.advance(1, { phase: "Running" }, { phase: "Failed", reason: "SourceFailed" });
  await fn.advance(2, { phase: "Running" }, { phase: "Failed", reason: "StartFailed", commit: first });
  await fn.plane.elapse(5000);
  expect(await fn.refs()).toEqual(["main", "main", first]);
});

test("a replica of an earlier release keeps serving, and the next replica decides the commit", async () => {
  const fn = await start(1);
  await fn.advance(1, { phase: "Running" }, { phase: "Ready" });
  await fn.plane.client.of(functions).patch(ref, { spec: { replicas: 3 } });
  expect(await fn.refs()).toEqual(["main", "main"]);
  await fn.advance(2, { phase: "Running", commit: second });
  expect(await fn.refs()).toEqual(["main", "main", second]);
  expect((await fn.current()).status).toMatchObject({ phase: "Deployed", revision: 1 });
});

const time = "2026-01-01T00:00:00Z";
const finished = (index: number, logRecords = 1): Run => ({
  metadata: { name: `api-${index}`, uid: `uid-${index}`, resourceVersion: "1" },
  spec: { runtime: "bash" },
  status: {
    phase: "Succeeded",
    assignedPod: "pod",
    startTime: time,
    completionTime: time,
    usage: { cpuMilliseconds: 0, peakMemoryBytes: 0, logRecords },
  },
});

test("a reader with an outdated Function finds the records, which list each replica with a log once", async () => {
  const fn = await start(0);
  await recordReplicas(fn.deps, await fn.current(), [finished(1), finished(2, 0)]);
  const outdated = await fn.current();
  await recordReplicas(fn.deps, outdated, [finished(1), finished(3)]);
  expect((await loadPastReplicas(fn.plane.client, outdated)).map(({ name }) => name)).toEqual(["api-1", "api-3"]);
});

test("the number of pages is bounded, and a page that no status lists is deleted", async () => {
  const fn = await start(0);
  const { client } = fn.plane;
  const outdated = await fn.current();
  await client.of(functions).patch(ref, { metadata: { labels: { team: "a" } } });
  await expect(recordReplicas(fn.deps, outdated, [finished(0)])).rejects.toMatchObject({ code: 409 });
  for (let page = 0; page <= maxReplicaPages; page++) {
    const replicas = Array.from({ length: replicasPerPage }, (_, index) =>
      finished(page * replicasPerPage + index + 1),
    );
    await recordReplicas(fn.deps, await fn.current(), replicas);
  }

  const records = await loadPastReplicas(client, await fn.current());
  expect([records.length, records[0]?.name]).toEqual([maxReplicaPages * replicasPerPage, `api-${replicasPerPage + 1}`]);
  // The template has a ControllerRevision too.
  expect((await client.of(controllerRevisions).list(ref)).items).toHaveLength(maxReplicaPages + 1);
});
