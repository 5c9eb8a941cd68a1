import { afterEach, beforeEach, expect, test } from "vitest";
import type { PersistentWorkspaceSpec } from "#api/kinds/persistent-workspace.ts";
import { annotations, labels, workspaceFinalizer } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { controllerReference, type Pod, pods, replicaSets } from "#kube/builtin.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { currentAgent } from "#test/support/current-agent.ts";
import { timestamp } from "#util/time.ts";
import { createPersistentWorkspace } from "./index.ts";

const namespace = "default";
let plane: ControlPlane;
beforeEach(async () => {
  plane = new ControlPlane();
  await plane.start((deps, informers) => [createPersistentWorkspace(deps, informers)]);
});
afterEach(() => plane.stop());

/** Creates a Runtime and its ReplicaSet, as the pool controller would. */
async function pool() {
  const runtime = await plane.create(runtimes, {
    metadata: { name: "bash", namespace },
    spec: { template: { spec: { containers: [{ name: "runtime", image: "x" }] } } },
  });
  const labelled = { [labels.runtime]: "bash" };
  return plane.create(replicaSets, {
    metadata: {
      name: "runtime-bash-1",
      namespace,
      labels: labelled,
      ownerReferences: [controllerReference(runtimes, runtime)],
    },
    spec: {
      selector: { matchLabels: labelled },
      template: {
        metadata: { labels: labelled, annotations: currentAgent },
        spec: { containers: [{ name: "runtime", image: "x" }] },
      },
    },
  });
}

async function pod(name: string, set?: Awaited<ReturnType<typeof pool>>, ready = true): Promise<Pod> {
  return plane.create(
    pods,
    {
      metadata: {
        name,
        namespace,
        labels: { [labels.runtime]: "bash" },
        annotations: currentAgent,
        ...(set === undefined ? {} : { ownerReferences: [controllerReference(replicaSets, set)] }),
      },
      spec: { containers: [{ name: "runtime", image: "x" }], nodeName: "n" },
    },
    { phase: "Running", conditions: [{ type: "Ready", status: ready ? "True" : "False" }] },
  );
}

async function workspace(spec: Partial<PersistentWorkspaceSpec> = {}) {
  await plane.create(persistentWorkspaces, { metadata: { name: "ws", namespace }, spec: { runtime: "bash", ...spec } });
  await plane.settle();
}

const read = () => plane.find(persistentWorkspaces, "ws");
const phase = async () => (await read())?.status?.phase;

async function run(name: string) {
  await plane.create(runs, {
    metadata: { name, namespace },
    spec: { runtime: "bash", source: { inline: "exit" }, workspace: { name: "ws" } },
  });
  await plane.settle();
}

async function endRun(name: string) {
  const current = await plane.client.of(runs).get({ name, namespace });
  const status = { phase: "Cancelled" as const, completionTime: timestamp(plane.clock.now()) };
  await plane.client.of(runs).update({ ...current, status }, "status");
  await plane.settle();
}

/** Simulates the agent, which removes the files and then the finalizer. */
async function agentCleansUp() {
  await plane.client.of(persistentWorkspaces).patch({ name: "ws", namespace }, { metadata: { finalizers: [] } });
  await plane.settle();
}

test("a workspace stops reporting a queue when the Runtime's last isolated Pod is removed", async () => {
  const { metadata, spec } = await pool();
  const isolated = await plane.create(replicaSets, {
    metadata: {
      name: "isolated",
      namespace,
      labels: { ...metadata.labels, [labels.isolation]: "Pod" },
      ownerReferences: metadata.ownerReferences ?? [],
    },
    spec,
  });
  await workspace({ mode: "DedicatedPod" });
  await run("a");
  await plane.elapse(3000);
  expect((await read())?.status?.reason).toBe("InsufficientCapacity");

  await plane.client.of(replicaSets).delete(isolated.metadata);
  await plane.settle();
  expect((await read())?.status?.reason).toBe("NoReadyRuntimePods");
});

test("an old workspace reports no shortage while the pool reserves a Pod for its first Run", async () => {
  await pool();
  await workspace({ mode: "DedicatedPod" });
  await plane.elapse(10_000);
  await run("a");
  await plane.settle();
  expect((await read())?.status?.reason).toBe("WaitingForFirstRun");

  await plane.elapse(3000);
  expect((await read())?.status?.reason).toBe("NoReadyRuntimePods");
});

test("the short steps of a job do not write its workspace, and the end of the job records the last use", async () => {
  await pod("p", await pool());
  const owner = await plane.create(workflowRuns, {
    metadata: { name: "ci", namespace },
    spec: { workflowRef: { name: "w" } },
  });
  const metadata = { name: "ws", namespace, ownerReferences: [controllerReference(workflowRuns, owner)] };
  await plane.create(persistentWorkspaces, { metadata, spec: { runtime: "bash" } });
  await plane.settle();
  const bound = await read();
  for (const name of ["a", "b", "c"]) {
    await run(name);
    await plane.elapse(500);
    await endRun(name);
    await plane.elapse(3000);
  }

  expect(await read()).toEqual(bound);
  await plane.client.of(persistentWorkspaces).patch(metadata, { spec: { ttlSecondsAfterUnused: 60 } });
  await plane.settle();
  expect((await read())?.status?.lastUsedTime).toBe((await plane.find(runs, "c"))?.status?.completionTime);
});

test("the binding records the first Run of a job, so steps of any length do not write its workspace", async () => {
  const { metadata: chosen } = await pod("p", await pool());
  const owner = await plane.create(workflowRuns, {
    metadata: { name: "ci", namespace },
    spec: { workflowRef: { name: "w" } },
  });
  const metadata = { name: "ws", namespace, ownerReferences: [controllerReference(workflowRuns, owner)] };
  await plane.create(persistentWorkspaces, { metadata, spec: { runtime: "bash", bindingMode: "WaitForFirstRun" } });
  await run("a");
  const nomination = { status: { nominatedPodUID: chosen.uid } };
  await plane.client.of(runs).patch({ name: "a", namespace }, nomination, { subresource: "status" });
  await plane.settle();
  const bound = await read();
  expect(bound?.status).toMatchObject({ phase: "Bound", activeRuns: 1 });

  await plane.elapse(60_000);
  await endRun("a");
  await plane.elapse(3000);
  await run("b");
  await plane.elapse(60_000);
  await endRun("b");
  expect(await read()).toEqual(bound);

  const lastUsedTime = timestamp(plane.clock.now());
  await plane.client.of(persistentWorkspaces).patch(metadata, { spec: { ttlSecondsAfterUnused: 60 } });
  await plane.elapse(1000);
  expect((await read())?.status).toMatchObject({ activeRuns: 0, lastUsedTime });
});

test("a workspace waits for a ready Pod, gets its finalizer, and is bound with Pod, UID and path", async () => {
  const set = await pool();
  await workspace();
  expect((await read())?.status).toMatchObject({ phase: "Pending", reason: "NoReadyRuntimePods" });
  const created = await pod("p", set);
  await plane.settle();
  const bound = await read();
  expect(bound?.metadata.finalizers).toEqual([workspaceFinalizer]);
  expect(bound?.status).toMatchObject({
    phase: "Bound",
    runtime: "bash",
    boundPod: "p",
    boundPodUID: created.metadata.uid,
    path: "/workspace/persistent/ws",
  });
});

const podLosses: Record<string, (lost: Pod) => Promise<unknown>> = {
  "is deleted": ({ metadata }) => plane.client.of(pods).delete(metadata, { gracePeriodSeconds: 0 }),
  "is no longer ready": (lost) => plane.client.of(pods).update({ ...lost, status: { phase: "Running" } }, "status"),
};

test.each(Object.entries(podLosses))("an unbound workspace notices when the last ready Pod %s", async (_, lose) => {
  const lastPod = await pod("p", await pool());
  await workspace({ bindingMode: "WaitForFirstRun" });
  await run("waiting");
  expect((await read())?.status?.reason).toBe("WaitingForFirstRun");
  await lose(lastPod);
  await plane.settle();
  expect((await read())?.status?.reason).toBe("NoReadyRuntimePods");
});

test("a workspace that is waiting for its Runtime notices when the Runtime is created or deleted", async () => {
  await workspace();
  expect((await read())?.status).toMatchObject({ phase: "Pending", reason: "RuntimeNotFound" });
  const { metadata } = await plane.create(runtimes, {
    metadata: { name: "bash", namespace },
    spec: { template: { spec: { containers: [{ name: "runtime", image: "x" }] } } },
  });
  await plane.settle();
  expect((await read())?.status).toMatchObject({ phase: "Pending", reason: "NoReadyRuntimePods" });
  await plane.client.of(runtimes).delete(metadata);
  await plane.settle();
  expect((await read())?.status).toMatchObject({ phase: "Pending", reason: "RuntimeNotFound" });
});

test("the finalizer is added before binding, and Released is written before deletion is requested", async () => {
  const done: string[] = [];
  plane.api.faults.onRequest = ({ verb, resource, subresource, body }) => {
    if (!resource.startsWith("persistentworkspaces.") || !["patch", "update", "delete"].includes(verb))
      return undefined;

    const { metadata, status } = (body ?? {}) as { metadata?: { finalizers?: string[] }; status?: { phase?: string } };
    const detail = subresource === "status" ? status?.phase : verb === "patch" ? metadata?.finalizers?.join() : "";
    done.push(`${verb} ${detail}`.trim());
    return undefined;
  };

  await pod("p", await pool());
  await workspace({ ttlSecondsAfterUnused: 10 });
  await plane.elapse(10_000);
  expect(done.filter((one) => !one.endsWith("Pending"))).toEqual([
    `patch ${workspaceFinalizer}`,
    "update Bound",
    "update Released",
    "delete",
  ]);
});

test("Pods that are not ready, draining, terminating or finished are not candidates", async () => {
  const set = await pool();
  await pod("not-ready", set, false);
  const draining = await pod("draining", set);
  const drain = { metadata: { annotations: { [annotations.draining]: timestamp(plane.clock.now()) } } };
  await plane.client.of(pods).patch(draining.metadata, drain);
  const terminating = await pod("going", set);
  await plane.client.of(pods).patch(terminating.metadata, { metadata: { finalizers: ["example.com/held"] } });
  await plane.client.of(pods).delete(terminating.metadata, { gracePeriodSeconds: 0 });
  const ended = await pod("ended", set);
  const status = { ...ended.status, phase: "Failed" as const };
  await plane.client.of(pods).update({ ...(await plane.client.of(pods).get(ended.metadata)), status }, "status");
  await plane.settle();
  await workspace();
  expect((await read())?.status).toMatchObject({ phase: "Pending", reason: "NoReadyRuntimePods" });
  await pod("good", set);
  await plane.settle();
  expect((await read())?.status).toMatchObject({ phase: "Bound", boundPod: "good" });
});

test("a Pod that only has the label is not part of a pool and is never bound", async () => {
  await pool();
  await workspace();
  await pod("forged");
  await plane.settle();
  expect(await phase()).toBe("Pending");
});

test("a workspace whose Pod is deleted becomes Lost, drops its finalizer and ignores new Pods", async () => {
  const set = await pool();
  await pod("p", set);
  await workspace();
  await plane.client.of(pods).delete({ name: "p", namespace }, { gracePeriodSeconds: 0 });
  await plane.settle();
  expect((await read())?.status).toMatchObject({ phase: "Lost", reason: "BoundPodDeleted", boundPod: "p" });
  expect((await read())?.metadata.finalizers ?? []).toEqual([]);
  await pod("p", set);
  await plane.elapse(60_000);
  expect(await phase()).toBe("Lost");
});

test("a Lost workspace records its last Run's end once, and is deleted after its TTL without a Pod", async () => {
  await pod("p", await pool());
  await workspace({ ttlSecondsAfterUnused: 100 });
  await run("r");
  await plane.elapse(5000);
  expect((await read())?.status).toMatchObject({ phase: "Bound", activeRuns: 1 });
  await plane.client.of(pods).delete({ name: "p", namespace }, { gracePeriodSeconds: 0 });
  await plane.elapse(200_000);
  expect((await read())?.status).toMatchObject({ phase: "Lost", activeRuns: 1 });
  await endRun("r");
  const lastUsedTime = timestamp(plane.clock.now());
  await plane.elapse(2000);
  const unused = await read();
  expect(unused?.status).toMatchObject({ phase: "Lost", activeRuns: 0, lastUsedTime });
  expect(unused?.status?.conditions?.find(({ type }) => type === "InUse")?.status).toBe("False");
  await plane.elapse(97_000);
  expect((await read())?.metadata.resourceVersion).toBe(unused?.metadata.resourceVersion);
  await plane.elapse(1000);
  expect(await read()).toBeUndefined();
});

test.each([{ cleanupPolicy: "Retain" as const, ttlSecondsAfterUnused: 10 }, {}])(
  "a Lost workspace with %j is kept, and reports that, until a user deletes it",
  async (spec) => {
    await pod("p", await pool());
    await workspace(spec);
    await plane.client.of(pods).delete({ name: "p", namespace }, { gracePeriodSeconds: 0 });
    await plane.elapse(10_000_000);
    expect(await phase()).toBe("Lost");
  },
);

test("after its TTL it is Released and deleted, and the finalizer holds it until the agent is done", async () => {
  await pod("p", await pool());
  await workspace({ ttlSecondsAfterUnused: 100 });
  await plane.elapse(99_000);
  expect(await phase()).toBe("Bound");
  await plane.elapse(1000);
  const released = await read();
  expect(released?.status).toMatchObject({ phase: "Released", reason: "TTLExpired" });
  expect(released?.metadata.deletionTimestamp).toBeDefined();
  expect(released?.metadata.finalizers).toEqual([workspaceFinalizer]);
  await agentCleansUp();
  expect(await read()).toBeUndefined();
});

test("a workspace that is never used gets its full TTL after binding, however long binding took", async () => {
  const set = await pool();
  await workspace({ ttlSecondsAfterUnused: 100 });
  await plane.elapse(1_000_000);
  expect(await phase()).toBe("Pending");
  await pod("p", set);
  await plane.settle();
  expect((await read())?.status?.boundTime).toBe(timestamp(plane.clock.now()));
  await plane.elapse(99_000);
  expect(await phase()).toBe("Bound");
  await plane.elapse(1000);
  expect(await phase()).toBe("Released");
});

test("without a TTL it is kept forever", async () => {
  await pod("p", await pool());
  await workspace();
  await run("r");
  await endRun("r");
  await plane.elapse(10_000_000);
  expect(await phase()).toBe("Bound");
});

test("the binding survives an unready Pod, and the conditions track the Pod's readiness", async () => {
  const created = await pod("p", await pool());
  await workspace();
  const readiness = async () => {
    const { status } = (await read()) ?? {};
    const ready = status?.conditions?.find(({ type }) => type === "PodReady");
    return [status?.phase, status?.boundPod, status?.boundPodUID, ready?.status];
  };

  const setReady = async (status: "True" | "False") => {
    const live = await plane.client.of(pods).get(created.metadata);
    const conditions = [{ type: "Ready", status }];
    await plane.client.of(pods).update({ ...live, status: { ...live.status, conditions } } as Pod, "status");
  };

  expect(await readiness()).toEqual(["Bound", "p", created.metadata.uid, "True"]);
  await setReady("False");
  await plane.elapse(3_600_000);
  expect(await readiness()).toEqual(["Bound", "p", created.metadata.uid, "False"]);
  await setReady("True");
  await plane.settle();
  expect(await readiness()).toEqual(["Bound", "p", created.metadata.uid, "True"]);
});

test("lastUsedTime is written once each time it becomes unused, and is the latest end of its Runs", async () => {
  await pod("p", await pool());
  await workspace();
  const written: (string | undefined)[] = [];
  const lastUsed = async () => {
    const time = (await read())?.status?.lastUsedTime;
    if (time !== written.at(-1)) written.push(time);
  };

  const ends: string[] = [];
  for (const round of ["one", "two"]) {
    for (const name of ["a", "b", "c"]) await run(`${round}-${name}`);
    await plane.elapse(10_000);
    for (const name of ["b", "a", "c"]) {
      await lastUsed();
      await endRun(`${round}-${name}`);
      if (name === "c") ends.push(timestamp(plane.clock.now()));

      await plane.elapse(name === "c" ? 1000 : 20_000);
    }

    await lastUsed();
    // Deleting the Runs afterwards changes nothing.
    for (const name of ["a", "b", "c"]) await plane.client.of(runs).delete({ name: `${round}-${name}`, namespace });
    await plane.elapse(100_000);
    await lastUsed();
  }

  expect(written.filter((time) => time !== undefined)).toEqual(ends);
});

test("the TTL counts from the end of the last Run, which becomes lastUsedTime once", async () => {
  await pod("p", await pool());
  await workspace({ ttlSecondsAfterUnused: 100 });
  await plane.elapse(50_000);
  await run("r");
  await plane.elapse(1000);
  expect((await read())?.status).toMatchObject({ activeRuns: 1 });
  await plane.elapse(199_000);
  expect(await phase()).toBe("Bound");
  await endRun("r");
  const ended = timestamp(plane.clock.now());
  await plane.elapse(1000);
  expect((await read())?.status).toMatchObject({ activeRuns: 0, lastUsedTime: ended });
  const { resourceVersion } = (await read())?.metadata ?? {};
  await plane.elapse(98_000);
  expect((await read())?.metadata.resourceVersion).toBe(resourceVersion);
  await plane.elapse(1000);
  expect(await phase()).toBe("Released");
});

test("steps that follow each other within a second cause no write to the workspace", async () => {
  await pod("p", await pool());
  await workspace();
  await run("one");
  await plane.elapse(10_000);
  plane.api.counters.reset();
  for (const [ending, starting] of [
    ["one", "two"],
    ["two", "three"],
    ["three", "four"],
  ] as const) {
    await endRun(ending);
    await plane.elapse(500);
    await run(starting);
    await plane.elapse(200);
  }

  expect(plane.api.counters.writes("persistentworkspaces.kruntimes.io")).toBe(0);
});

test("Runs of an earlier workspace with the same name do not count as use", async () => {
  await run("before");
  await endRun("before");
  await pod("p", await pool());
  await plane.elapse(1000);
  await workspace();
  await plane.elapse(10_000);
  expect((await read())?.status).toMatchObject({ phase: "Bound" });
  expect((await read())?.status?.lastUsedTime).toBeUndefined();
});

test("the last Run's end counts as the last use, even if the Run is deleted before that is recorded", async () => {
  await pod("p", await pool());
  await workspace();
  await run("r");
  await plane.elapse(10_000);
  await endRun("r");
  const ended = timestamp(plane.clock.now());
  await plane.elapse(500);
  await plane.client.of(runs).delete({ name: "r", namespace });
  await plane.elapse(10_000);
  expect((await read())?.status).toMatchObject({ activeRuns: 0, lastUsedTime: ended });
});

test("a Pod is bound once its ReplicaSet is observed", async () => {
  plane.api.faults.onWatchEvent = ({ resource }) => (resource === "replicasets.apps" ? { delayMs: 5000 } : undefined);
  await pod("p", await pool());
  await workspace();
  expect(await phase()).toBe("Pending");
  await plane.elapse(10_000);
  expect(await phase()).toBe("Bound");
});

test("a Run that ends within a second causes only one write, for the last use", async () => {
  await pod("p", await pool());
  await workspace();
  plane.api.counters.reset();
  await run("short");
  await plane.elapse(300);
  await endRun("short");
  const ended = timestamp(plane.clock.now());
  await plane.elapse(10_000);
  expect((await read())?.status).toMatchObject({ activeRuns: 0, lastUsedTime: ended });
  expect(plane.api.counters.writes("persistentworkspaces.kruntimes.io")).toBe(1);
});

test("a Run that is deleted while active counts as use until its deletion", async () => {
  await pod("p", await pool());
  await workspace();
  await run("short");
  await plane.elapse(300);
  await plane.client.of(runs).delete({ name: "short", namespace });
  const ended = timestamp(plane.clock.now());
  await plane.elapse(10_000);
  expect((await read())?.status?.lastUsedTime).toBe(ended);
});

test("continuous use by short steps is reported after a second", async () => {
  await pod("p", await pool());
  await workspace();
  for (let n = 0; n < 4; n++) {
    await run(`step-${n}`);
    await plane.elapse(400);
    await endRun(`step-${n}`);
  }

  expect((await read())?.status).toMatchObject({ activeRuns: 1 });
});

test("Retain keeps it forever, but an explicit deletion still removes its data", async () => {
  await pod("p", await pool());
  await workspace({ ttlSecondsAfterUnused: 1, cleanupPolicy: "Retain" });
  await plane.elapse(1_000_000);
  expect(await phase()).toBe("Bound");
  await plane.client.of(persistentWorkspaces).delete({ name: "ws", namespace });
  await plane.settle();
  expect((await read())?.status).toMatchObject({ phase: "Released", reason: "DeletionRequested" });
  expect((await read())?.metadata.finalizers).toEqual([workspaceFinalizer]);
});

test("deletion waits while the Pod is not ready, and continues when the Pod is deleted", async () => {
  const set = await pool();
  const created = await pod("p", set);
  await workspace();
  const status = { ...created.status, conditions: [{ type: "Ready", status: "False" as const }] };
  await plane.client.of(pods).update({ ...(await plane.client.of(pods).get(created.metadata)), status }, "status");
  await plane.client.of(persistentWorkspaces).delete({ name: "ws", namespace });
  await plane.elapse(600_000);
  expect(await phase()).toBe("Released");
  await plane.client.of(pods).delete({ name: "p", namespace }, { gracePeriodSeconds: 0 });
  await plane.settle();
  expect(await read()).toBeUndefined();
});

test("a workspace that was never bound is deleted immediately", async () => {
  await pool();
  await workspace();
  await plane.client.of(persistentWorkspaces).delete({ name: "ws", namespace });
  await plane.settle();
  expect(await read()).toBeUndefined();
});

test("a workspace becomes Lost even if the watch missed both the creation and deletion of its Pod", async () => {
  const set = await pool();
  await plane.settle();
  plane.api.faults.onWatchEvent = ({ resource }) => (resource === "pods" ? { drop: true } : undefined);
  const { uid = "" } = (await pod("p", set)).metadata;
  await workspace();
  // An earlier controller, which did see the Pod, bound the workspace.
  const waiting = await plane.client.of(persistentWorkspaces).get({ name: "ws", namespace });
  const status = { phase: "Bound" as const, boundPod: "p", boundPodUID: uid, boundTime: timestamp(plane.clock.now()) };
  await plane.client.of(persistentWorkspaces).update({ ...waiting, status }, "status");
  await plane.settle();
  expect(await phase()).toBe("Bound");
  await plane.client.of(pods).delete({ name: "p", namespace }, { gracePeriodSeconds: 0 });
  await plane.elapse(10_000);
  expect(await phase()).toBe("Lost");
});

test("other finalizers are kept when the kruntimes finalizer is removed", async () => {
  const metadata = { name: "ws", namespace, finalizers: ["example.com/backup", workspaceFinalizer] };
  await plane.create(persistentWorkspaces, { metadata, spec: { runtime: "bash" } });
  await plane.client.of(persistentWorkspaces).delete(metadata);
  await plane.elapse(1000);
  expect((await read())?.metadata.finalizers).toEqual(["example.com/backup"]);
});
