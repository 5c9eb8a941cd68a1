import fc from "fast-check";
import { expect, test } from "vitest";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { annotations, labels, workspaceFinalizer } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { podTemplate } from "#controllers/runtime-pool/pod-template.ts";
import { maxUpdateWaitMs } from "#controllers/scheduler/up-to-date.ts";
import { recheckIntervalMs } from "#controllers/stale-cache.ts";
import { controllerReference, pods, replicaSets } from "#kube/builtin.ts";
import type { ControlPlane } from "#test/integration/support/control-plane.ts";
import { job, namespace } from "#test/support/action-fixture.ts";
import { apiErrors, failing, forAllWithFixture, intercept, stallWatches } from "#test/support/fixture-property.ts";
import { oneOf } from "#test/support/for-all.ts";
import { timestamp } from "#util/time.ts";
import { createPersistentWorkspace, type WorkspaceController } from "./controller.ts";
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

test.each([
  [{}, "NoReadyRuntimePods"],
  [{ mode: "DedicatedPod" as const }, "WaitingForFirstRun"],
])("a waiting workspace with %j reports at once whether its Runtime exists", (more, reason) =>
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
      expect((await statusIn(plane))?.reason).toBe(exists ? reason : "RuntimeNotFound");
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

const savingPool: Partial<RuntimeSpec> = {
  saveWorkspaces: true,
  artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName: "artifacts" } },
};

async function createJobWorkspace(plane: ControlPlane): Promise<void> {
  const owner = await plane.create(workflowRuns, { metadata: named("ci"), spec: { jobs: { a: job(["one"]) } } });
  const metadata = { ...workspace.metadata, ownerReferences: [controllerReference(workflowRuns, owner)] };
  await plane.create(persistentWorkspaces, { ...workspace, metadata });
}

const cordons = fc.record({
  otherPod: oneOf("none", "ready", "ready", "unready", "foreign"),
  isUncordoned: fc.boolean(),
});

test("a job on a cordoned node is saved only when its pool has another Pod, and announces the save until it is uncordoned", () =>
  forAllWithFixture(cordons, 10, async ({ otherPod, isUncordoned }, { plane }) => {
    const podClient = plane.client.of(pods);
    await createPool(plane, savingPool);
    await createJobWorkspace(plane);
    await start(plane);
    const { metadata, spec } = await podClient.get(named("pod"));
    const cordon = (time: string | null) =>
      podClient.patch(metadata, {
        metadata: { annotations: { [annotations.cordonedAt]: time, [annotations.draining]: time } },
      });
    const progress = async () => {
      const found = await plane.find(persistentWorkspaces, "files");
      return [found?.metadata.annotations?.[annotations.saveExpected], found?.status?.save?.reason];
    };

    expect(await progress()).toEqual([undefined, undefined]);
    await cordon(timestamp(plane.clock.now()));
    await plane.elapse(1000);
    expect(await progress()).toEqual(["true", undefined]);

    const { labels = {}, annotations: marks = {}, ownerReferences = [] } = metadata;
    const other = { ...named("other"), labels, annotations: marks, ...(otherPod !== "foreign" && { ownerReferences }) };
    const ready = { type: "Ready", status: otherPod === "unready" ? "False" : "True" } as const;
    if (otherPod !== "none")
      await plane.create(pods, { metadata: other, spec }, { phase: "Running", conditions: [ready] });
    if (isUncordoned) await cordon(null);

    await plane.elapse(1000);
    expect(await progress()).toEqual(
      isUncordoned ? [undefined, undefined] : ["true", otherPod === "ready" ? "NodeDrain" : undefined],
    );
  }));

const runtimeLosses = fc.record({ runtime: oneOf("kept", "deleted", "replaced"), podSaves: fc.boolean() });

test("a Pod that has lost its Runtime saves a workspace only if it is marked to do so", () =>
  forAllWithFixture(runtimeLosses, 12, async ({ runtime, podSaves }, { plane }) => {
    await createPool(plane, savingPool);
    await plane.create(persistentWorkspaces, workspace);
    await start(plane);
    const marks = { [annotations.savesWorkspaces]: `${podSaves}` };
    await plane.client.of(pods).patch(named("pod"), { metadata: { annotations: marks } });
    await plane.client.of(runtimes).patch(named("bash"), { spec: { saveWorkspaces: false } });
    if (runtime !== "kept") await plane.client.of(runtimes).delete(named("bash"), { propagationPolicy: "Orphan" });

    await plane.settle();
    if (runtime === "replaced") await plane.create(runtimes, { metadata: named("bash"), spec: { template } });

    await plane.client.of(persistentWorkspaces).patch(named("files"), { spec: { save: true } });
    await plane.settle();

    const { request, error } = (await statusIn(plane))?.save ?? {};
    const saves = podSaves && runtime !== "kept";
    expect([request !== undefined, error !== undefined]).toEqual([saves, !saves]);
  }));

test("a Pod that the cache has not seen keeps its workspace, until the API server no longer has the Pod", () =>
  forAllWithFixture(fc.integer({ min: 0, max: 20_000 }), 2, async (ms, { plane }) => {
    intercept(plane, (request) =>
      request.path.endsWith("/pods") ? { ...request, query: { ...request.query, labelSelector: "nothing" } } : request,
    );
    await createPool(plane);
    const { uid } = (await plane.client.of(pods).get(named("pod"))).metadata;
    await plane.create(persistentWorkspaces, workspace, { phase: "Bound", boundPod: "pod", boundPodUID: uid });
    await start(plane);
    await plane.elapse(ms);
    expect((await statusIn(plane))?.phase).toBe("Bound");

    await plane.client.of(pods).delete(named("pod"));
    await plane.elapse(recheckIntervalMs);
    expect((await statusIn(plane))?.phase).toBe("Lost");
  }));

test.each(["PATCH", "DELETE"])(
  "a failed %s of a workspace is repeated, unless the workspace was deleted or replaced",
  (method) =>
    forAllWithFixture(apiErrors, 8, async (error, { plane }) => {
      let requests = 0;
      const client = createClient(
        failing(plane.client.transport, (request) => request.method === method && ++requests > 0 && error),
      );
      await createPool(plane);
      await plane.create(persistentWorkspaces, { ...workspace, spec: { ...workspace.spec, ttlSecondsAfterUnused: 0 } });
      await plane.start((deps, informers) => [createPersistentWorkspace({ ...deps, client }, informers)]);
      const before = requests;
      await plane.elapse(1000);

      expect(before).toBeGreaterThan(0);
      expect(requests > before).toBe(error.code !== 404 && !(method === "DELETE" && error.code === 409));
    }),
);

const rejections = fc.record({ of: oneOf("own", "own", "other"), response: oneOf("forbidden", "timed out") });

test("a dedicated workspace reports that its ReplicaSet was rejected, and fails if the rejection is final", () =>
  forAllWithFixture(rejections, 8, async ({ of, response }, { plane }) => {
    await createPool(plane, { isolatedPods: { max: 1 } });
    const spec = { runtime: "bash", mode: "DedicatedPod" } as const;
    const other = await plane.create(persistentWorkspaces, { metadata: named("another"), spec });
    const own = await plane.create(persistentWorkspaces, { ...workspace, spec });
    let controller: WorkspaceController | undefined;
    await plane.start((deps, informers) => {
      controller = createPersistentWorkspace(deps, informers);
      return [controller];
    });
    for (const uid of ["deleted", (of === "own" ? own : other).metadata.uid])
      controller?.onPodRejected(`${namespace}/bash`, uid, response);
    await plane.settle();

    const { phase = "Pending", message = "" } = (await statusIn(plane)) ?? {};
    expect([phase, message.includes(response)]).toEqual([
      of === "own" && response === "forbidden" ? "Lost" : "Pending",
      of === "own",
    ]);
  }));

const usages = fc.record({
  isOfJob: fc.boolean(),
  runsMs: fc.array(oneOf(500, 999, 1000), { minLength: 1, maxLength: 3 }),
});

test("use is recorded once it has lasted for a second, and the short steps of a job never add up", () =>
  forAllWithFixture(usages, 12, async ({ isOfJob, runsMs }, { plane }) => {
    await createPool(plane);
    await (isOfJob ? createJobWorkspace(plane) : plane.create(persistentWorkspaces, workspace));
    await start(plane);
    const spec = { runtime: "bash", source: { inline: "true" }, workspace: { name: "files" } };

    for (const [n, ms] of runsMs.entries()) {
      const run = await plane.create(runs, { metadata: named(`run-${n}`), spec });
      await plane.elapse(ms);
      const past = runsMs.slice(0, n + 1);
      const usedMs = isOfJob ? Math.max(...past) : past.reduce((sum: number, each) => sum + each, 0);
      expect((await statusIn(plane))?.activeRuns).toBe(usedMs >= 1000 ? 1 : undefined);
      await plane.client.of(runs).delete(run.metadata);
      await plane.settle();
    }
  }));

test("the number of Runs is written at most every five seconds", () =>
  forAllWithFixture(oneOf(4999, 5000), 4, async (ms, { plane }) => {
    await createPool(plane);
    await plane.create(persistentWorkspaces, workspace);
    await start(plane);
    const spec = { runtime: "bash", source: { inline: "true" }, workspace: { name: "files" } };
    for (const [name, waitMs] of Object.entries({ first: 1000, second: ms })) {
      await plane.create(runs, { metadata: named(name), spec });
      await plane.elapse(waitMs);
    }

    expect((await statusIn(plane))?.activeRuns).toBe(ms < 5000 ? 1 : 2);
  }));

test("the finalizer of a workspace is never removed from a newer workspace with the same name", () =>
  forAllWithFixture(fc.boolean(), 4, async (isReplaced, { plane }) => {
    const client = plane.client.of(persistentWorkspaces);
    const lost = { ...workspace, metadata: { ...workspace.metadata, finalizers: [workspaceFinalizer] } };
    await plane.create(persistentWorkspaces, lost, { phase: "Lost" });
    stallWatches(plane, persistentWorkspaces);
    let controller: WorkspaceController | undefined;
    await plane.start((deps, informers) => {
      controller = createPersistentWorkspace(deps, informers);
      return [];
    });
    if (isReplaced) {
      await client.patch(lost.metadata, { metadata: { finalizers: null } });
      await client.delete(lost.metadata);
      await client.create(lost);
    }

    controller?.start();
    await plane.settle();
    await controller?.stop();

    expect((await client.get(lost.metadata)).metadata.finalizers ?? []).toEqual(isReplaced ? [workspaceFinalizer] : []);
  }));
