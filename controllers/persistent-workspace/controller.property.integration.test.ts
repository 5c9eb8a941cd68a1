import fc from "fast-check";
import { expect, test } from "vitest";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { annotations, labels, workspaceFinalizer } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { podTemplate } from "#controllers/runtime-pool/pod-template.ts";
import { maxUpdateWaitMs } from "#controllers/scheduler/up-to-date.ts";
import { controllerReference, pods, replicaSets } from "#kube/builtin.ts";
import type { ControlPlane } from "#test/integration/support/control-plane.ts";
import { job, namespace } from "#test/support/action-fixture.ts";
import { forAllWithFixture, stallWatches } from "#test/support/fixture-property.ts";
import { timestamp } from "#util/time.ts";
import { createPersistentWorkspace } from "./index.ts";
import { trustedAgeMs } from "./last-use.ts";

const template = { spec: { containers: [{ name: "runtime", image: "x" }] } };
const named = (name: string) => ({ name, namespace });
const workspace = { metadata: named("files"), spec: { runtime: "bash" } };
const start = (plane: ControlPlane) => plane.start((deps, informers) => [createPersistentWorkspace(deps, informers)]);
const statusIn = async (plane: ControlPlane) => (await plane.find(persistentWorkspaces, "files"))?.status;

/** Creates a Runtime with one ready Pod, which was built from `podSpec`. */
async function createPool(plane: ControlPlane, spec: Partial<RuntimeSpec> = {}, podSpec = spec): Promise<void> {
  const runtime = await plane.create(runtimes, { metadata: named("bash"), spec: { template, ...spec } });
  const built = podTemplate({ ...runtime, spec: { template, ...podSpec } }, { image: "x", clusterUid: "c" });
  const matchLabels = { [labels.runtime]: "bash" };
  const set = await plane.create(replicaSets, {
    metadata: { ...named("pool"), labels: matchLabels, ownerReferences: [controllerReference(runtimes, runtime)] },
    spec: { selector: { matchLabels }, template: built },
  });
  const metadata = { ...built.metadata, ...named("pod"), ownerReferences: [controllerReference(replicaSets, set)] };
  await plane.create(
    pods,
    { metadata, spec: built.spec },
    { phase: "Running", conditions: [{ type: "Ready", status: "True" }] },
  );
}

const features = fc.subarray<Partial<RuntimeSpec>>([
  { artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } } },
  { confinement: "Required" },
  { secrets: ["token"] },
]);

test("a workspace waits a limited time for a Pod that has every feature of its Runtime", () =>
  forAllWithFixture(fc.tuple(features, fc.nat(2)), 20, async ([wanted, missing], { plane }) => {
    await createPool(plane, Object.assign({}, ...wanted), Object.assign({}, ...wanted.toSpliced(missing, 1)));
    await plane.create(persistentWorkspaces, workspace);
    await start(plane);
    expect((await statusIn(plane))?.phase).toBe(missing < wanted.length ? "Pending" : "Bound");
    await plane.elapse(maxUpdateWaitMs);
    expect((await statusIn(plane))?.phase).toBe("Bound");
  }));

const upTo = (max: number) => fc.integer({ min: 1, max });

test("the workspaces of jobs are bound only when their Runs are nominated, however long they wait", () =>
  forAllWithFixture(fc.tuple(upTo(4), upTo(2)), 8, async ([jobs, slots], { plane }) => {
    await createPool(plane);
    const { uid } = (await plane.client.of(pods).get(named("pod"))).metadata;
    const owner = await plane.create(workflowRuns, { metadata: named("ci"), spec: { jobs: { a: job(["one"]) } } });
    const ownerReferences = [controllerReference(workflowRuns, owner)];
    const names = Array.from({ length: jobs }, (_, n) => `job-${n}`);
    for (const name of names) {
      await plane.create(persistentWorkspaces, {
        metadata: { ...named(name), ownerReferences },
        spec: { runtime: "bash", bindingMode: "WaitForFirstRun" },
      });
      const spec = { runtime: "bash", source: { inline: "true" }, workspace: { name } };
      await plane.create(runs, { metadata: named(name), spec });
    }
    await start(plane);
    await plane.elapse(maxUpdateWaitMs);
    const nominated = names.slice(0, slots);
    for (const name of nominated)
      await plane.client.of(runs).patch(named(name), { status: { nominatedPodUID: uid } }, { subresource: "status" });
    await plane.settle();
    const { items } = await plane.client.of(persistentWorkspaces).list({ namespace });
    const bound = items.filter(({ status }) => status?.phase === "Bound");
    expect(bound.map(({ metadata }) => metadata.name)).toEqual(nominated);
  }));

test.each([{}, { mode: "DedicatedPod" as const }])(
  "a waiting workspace with %j reports at once whether its Runtime exists",
  (more) =>
    forAllWithFixture(fc.array(fc.boolean(), { minLength: 3 }), 2, async (history, { plane }) => {
      await plane.create(persistentWorkspaces, { ...workspace, spec: { ...workspace.spec, ...more } });
      await start(plane);
      // A new dedicated workspace reports no wait while the pool reserves its Pod.
      await plane.elapse(2000);
      for (const exists of history) {
        if (await plane.find(runtimes, "bash")) await plane.client.of(runtimes).delete(named("bash"));
        if (exists)
          await plane.create(runtimes, { metadata: named("bash"), spec: { template, isolatedPods: { max: 1 } } });
        await plane.settle();
        expect((await statusIn(plane))?.reason).toBe(exists ? "NoReadyRuntimePods" : "RuntimeNotFound");
      }
    }),
);

const uses = fc.record({
  ageMs: fc.integer({ min: -trustedAgeMs, max: 2 * trustedAgeMs }),
  isWatched: fc.boolean(),
  edits: fc.nat(2),
});

test("the status reflects each edit, and the last use by the agent's clock if that time is plausible", () =>
  forAllWithFixture(uses, 12, async ({ ageMs, isWatched, edits }, { plane }) => {
    await createPool(plane);
    await plane.create(persistentWorkspaces, workspace);
    await start(plane);
    for (let n = 0; n < edits; n++) {
      const { metadata } = await plane.client
        .of(persistentWorkspaces)
        .patch(named("files"), { spec: { ttlSecondsAfterUnused: 3600 + n } });
      await plane.settle();
      expect((await statusIn(plane))?.observedGeneration).toBe(metadata.generation);
    }
    const spec = { runtime: "bash", source: { inline: "true" }, workspace: { name: "files" } };
    const run = await plane.create(runs, { metadata: named("run"), spec });
    await plane.elapse(60_000);
    if (!isWatched) plane.stopControllers();
    const now = plane.clock.now();
    await plane.client
      .of(runs)
      .update({ ...run, status: { phase: "Cancelled", completionTime: timestamp(now - ageMs) } }, "status");
    if (!isWatched) await start(plane);
    await plane.elapse(5000);
    const isPlausible = ageMs >= 0 && (!isWatched || ageMs <= trustedAgeMs);
    expect((await statusIn(plane))?.lastUsedTime).toBe(timestamp(isPlausible ? now - ageMs : now));
  }));

const pools = fc.record({
  isIsolated: fc.boolean(),
  owner: fc.constantFrom("bash", "bash", "other"),
  events: fc.shuffledSubarray(["ready", "reserved"], { minLength: 2 }),
});

test.each([false, true])(
  "a workspace (dedicated: %s) binds as soon as its Runtime has a ready Pod for it",
  (isDedicated) =>
    forAllWithFixture(pools, 12, async ({ isIsolated, owner, events }, { plane }) => {
      const { client } = plane;
      await createPool(plane, { isolatedPods: { max: 1 } });
      await plane.create(runtimes, { metadata: named("other"), spec: { template } });
      const ownerReferences = [controllerReference(runtimes, await client.of(runtimes).get(named(owner)))];
      await client.of(replicaSets).patch(named("pool"), { metadata: { ownerReferences } });
      if (isIsolated)
        await client.of(pods).patch(named("pod"), { metadata: { labels: { [labels.isolation]: "Pod" } } });
      const setReady = (status: string) =>
        client
          .of(pods)
          .patch(named("pod"), { status: { conditions: [{ type: "Ready", status }] } }, { subresource: "status" });
      await setReady("False");
      const spec = { ...workspace.spec, ...(isDedicated && { mode: "DedicatedPod" as const }) };
      const { uid } = (await plane.create(persistentWorkspaces, { ...workspace, spec })).metadata;
      await start(plane);
      for (const event of isDedicated && isIsolated ? events : ["ready"]) {
        expect((await statusIn(plane))?.boundPod).toBeUndefined();
        if (event === "ready") await setReady("True");
        else
          await client
            .of(replicaSets)
            .patch(named("pool"), { metadata: { annotations: { [annotations.reservedFor]: uid } } });
        await plane.settle();
      }
      expect((await statusIn(plane))?.boundPod).toBe(
        owner === "bash" && isIsolated === isDedicated ? "pod" : undefined,
      );
    }),
);

test("a workspace binds without a watch event for the controller's writes, and keeps other finalizers", () =>
  forAllWithFixture(fc.subarray(["example.com/a", "example.com/b"]), 3, async (finalizers, { plane }) => {
    await createPool(plane);
    await plane.create(persistentWorkspaces, { ...workspace, metadata: { ...workspace.metadata, finalizers } });
    stallWatches(plane, persistentWorkspaces);
    await start(plane);
    expect(await plane.find(persistentWorkspaces, "files")).toMatchObject({
      metadata: { finalizers: [...finalizers, workspaceFinalizer] },
      status: { phase: "Bound" },
    });
  }));
