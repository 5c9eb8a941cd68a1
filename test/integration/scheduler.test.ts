import { afterEach, expect, test } from "vitest";
import { annotations, labels } from "#api/labels.ts";
import { persistentWorkspaces, runs } from "#api/resources.ts";
import type { FaultRequest } from "#apiserver/index.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { namespace, SchedulerFixture } from "./support/scheduler-fixture.ts";

let fixture = new SchedulerFixture();
afterEach(async () => {
  await fixture.stop();
  fixture.server.close();
  expect(fixture.errors).toEqual([]);
  fixture = new SchedulerFixture();
});

test("a Run is placed by one status write that names the Pod, its UID and the first epoch", async () => {
  const [pod] = await fixture.pool(1);
  await fixture.start();
  await fixture.run("a");
  await fixture.settle();
  expect(await fixture.status("a")).toEqual({
    history: [expect.objectContaining({ from: "Pending", to: "Scheduled", event: "ASSIGN", writer: "scheduler" })],
    phase: "Scheduled",
    conditions: [expect.objectContaining({ type: "Reconciling", status: "True" })],
    observedGeneration: 1,
    assignedPod: "p1",
    assignedPodUID: pod?.metadata.uid,
    assignmentEpoch: 1,
  });
  expect(fixture.statusWrites()).toBe(1);
  expect(fixture.server.counters.writes("runs.kruntimes.io")).toBe(2); // including its creation
});

test("many Runs fill the Pods evenly within capacity, and the rest follow as slots become free", async () => {
  await fixture.pool(2, 4);
  await fixture.start();
  for (let i = 0; i < 20; i++) await fixture.run(`r${String(i).padStart(2, "0")}`);
  await fixture.settle();
  const placed = async () => {
    const list = await fixture.client.of(runs).list({ namespace, fieldSelector: "status.phase=Scheduled" });
    return list.items.map((run) => ({ name: run.metadata.name, pod: run.status?.assignedPod }));
  };

  const first = await placed();
  expect(first.map(({ name }) => name)).toEqual(["r00", "r01", "r02", "r03", "r04", "r05", "r06", "r07"]);
  expect(first.filter(({ pod }) => pod === "p1")).toHaveLength(4);

  await fixture.agent("r00", { phase: "Succeeded" });
  await fixture.agent("r03", { phase: "Succeeded" });
  expect((await placed()).map(({ name }) => name)).toEqual(["r01", "r02", "r04", "r05", "r06", "r07", "r08", "r09"]);
  expect(fixture.statusWrites()).toBe(10);
});

test("a higher priority is scheduled first", async () => {
  await fixture.pool(1, 1);
  await fixture.run("low");
  await fixture.run("high", { priority: 5 });
  await fixture.start();
  expect(await fixture.status("high")).toMatchObject({ phase: "Scheduled" });
  expect(await fixture.status("low")).toMatchObject({ phase: "Pending" });
});

test("a Run without a Runtime reports that at once, and is placed when the Runtime and its Pods appear", async () => {
  await fixture.start();
  await fixture.run("a");
  await fixture.elapse(200);
  expect(await fixture.status("a")).toMatchObject({
    phase: "Pending",
    reason: "RuntimeNotFound",
    message: "there is no Runtime bash in namespace default",
    conditions: [{ type: "Scheduled", status: "False", reason: "RuntimeNotFound" }, { type: "Reconciling" }],
  });
  await fixture.pool(1);
  await fixture.settle();
  expect(await fixture.status("a")).toEqual({
    history: [expect.objectContaining({ from: "Pending", to: "Scheduled", event: "ASSIGN", writer: "scheduler" })],
    phase: "Scheduled",
    conditions: [expect.objectContaining({ type: "Reconciling", status: "True" })],
    observedGeneration: 1,
    assignedPod: "p1",
    assignedPodUID: expect.any(String),
    assignmentEpoch: 1,
  });
  expect(fixture.statusWrites()).toBe(2);
});

test("no ready Pod is reported after 5 s and a full pool after 30 s, each only once", async () => {
  const set = await fixture.replicaSet(await fixture.runtime("bash", 1));
  const pod = await fixture.pod(set, "p1", 1, false);
  await fixture.start();
  await fixture.run("a");
  await fixture.run("b");
  await fixture.elapse(4900);
  expect(fixture.statusWrites()).toBe(0);
  await fixture.elapse(200);
  expect(await fixture.status("a")).toMatchObject({
    reason: "NoReadyPods",
    message: "Runtime bash has no ready Pod (1 Pod: 1 not ready)",
  });
  await fixture.elapse(300_000);
  expect(fixture.statusWrites()).toBe(2);

  await fixture.setReady(pod, true);
  await fixture.settle();
  expect(await fixture.status("a")).toMatchObject({ phase: "Scheduled" });
  await fixture.claim("a");
  await fixture.elapse(29_000);
  expect(await fixture.status("b")).toMatchObject({ reason: "NoReadyPods" });
  await fixture.elapse(1500);
  expect(await fixture.status("b")).toMatchObject({
    phase: "Pending",
    reason: "InsufficientCapacity",
    message: "the resource request (runs 1) does not fit on any Pod of Runtime bash (1 Pod: 1 full)",
  });
  await fixture.elapse(300_000);
  expect(fixture.statusWrites()).toBe(4);
});

test("a Run with a workspace is placed on the Pod that holds it, even while that Pod drains", async () => {
  const [p1, p2] = await fixture.pool(2);
  await fixture.boundWorkspace("ws", p2 as Pod);
  await fixture.client.of(pods).patch(
    { namespace, name: "p2" },
    {
      metadata: { annotations: { [annotations.draining]: "2026-01-01T00:00:00Z" } },
    },
  );
  await fixture.start();
  await fixture.run("a", { workspace: { name: "ws" } });
  await fixture.run("b");
  await fixture.settle();
  expect(await fixture.status("a")).toMatchObject({ assignedPod: "p2", assignedPodUID: p2?.metadata.uid });
  expect(await fixture.status("b")).toMatchObject({ assignedPod: "p1", assignedPodUID: p1?.metadata.uid });
});

test("a Run whose workspace does not exist yet waits with a reason that follows the workspace's changes", async () => {
  const [pod] = await fixture.pool(1);
  await fixture.start();
  await fixture.run("a", { workspace: { name: "ws" } });
  await fixture.elapse(250);
  expect(await fixture.status("a")).toMatchObject({ phase: "Pending", reason: "WorkspaceNotFound" });

  const createdCount = await fixture.client
    .of(persistentWorkspaces)
    .create({ metadata: { name: "ws", namespace }, spec: { runtime: "bash" } });
  await fixture.elapse(250);
  expect(await fixture.status("a")).toMatchObject({ phase: "Pending", reason: "WorkspaceNotBound" });

  await fixture.setWorkspace(createdCount, { phase: "Lost", runtime: "bash", boundPod: "p0", boundPodUID: "gone" });
  await fixture.elapse(250);
  expect(await fixture.status("a")).toMatchObject({ phase: "Pending", reason: "WorkspaceLost" });

  await fixture.client.of(persistentWorkspaces).delete({ namespace, name: "ws" });
  await fixture.elapse(250);
  expect(await fixture.status("a")).toMatchObject({ phase: "Pending", reason: "WorkspaceNotFound" });

  await fixture.boundWorkspace("ws", pod as Pod);
  await fixture.settle();
  expect(await fixture.status("a")).toMatchObject({ phase: "Scheduled", assignedPod: "p1" });
});

test("required affinity keeps a cohort on one Pod, anti-affinity keeps Runs apart", async () => {
  await fixture.pool(3, 4);
  await fixture.start();
  const term = (value: string) => ({
    requiredDuringSchedulingIgnoredDuringExecution: [
      { labelSelector: { matchLabels: { team: value } }, topologyKey: "kruntimes.io/runtime-pod" as const },
    ],
  });
  for (const name of ["c1", "c2", "c3"])
    await fixture.run(name, { affinity: { runAffinity: term("c") } }, { team: "c" });
  for (const name of ["a1", "a2", "a3"])
    await fixture.run(name, { affinity: { runAntiAffinity: term("a") } }, { team: "a" });
  await fixture.run("a4", { affinity: { runAntiAffinity: term("a") } }, { team: "a" });
  await fixture.elapse(300);
  const podOf = async (name: string) => (await fixture.status(name)).assignedPod;
  expect(new Set(await Promise.all(["c1", "c2", "c3"].map(podOf))).size).toBe(1);
  expect(new Set(await Promise.all(["a1", "a2", "a3"].map(podOf))).size).toBe(3);
  expect(await fixture.status("a4")).toMatchObject({ phase: "Pending", reason: "AffinityNotSatisfied" });
  await fixture.agent("a2", { phase: "Succeeded" });
  expect(await fixture.status("a4")).toMatchObject({ phase: "Scheduled" });
});

test("a Run that is unclaimed for 15 s is reassigned to another Pod", async () => {
  await fixture.pool(2);
  await fixture.start();
  await fixture.run("a");
  await fixture.settle();
  const first = await fixture.status("a");
  await fixture.elapse(14_900);
  expect(await fixture.status("a")).toEqual(first);
  await fixture.elapse(200);
  const second = await fixture.status("a");
  expect(second).toMatchObject({ phase: "Scheduled", assignmentEpoch: 2 });
  expect(second.assignedPod).not.toBe(first.assignedPod);
  expect(second.attempt).toBeUndefined();
  await fixture.claim("a");
  await fixture.elapse(60_000);
  expect(await fixture.status("a")).toMatchObject({ phase: "Running", assignmentEpoch: 2 });
});

test("a Pod that carries the label of a Runtime without being owned by it gets nothing", async () => {
  const runtime = await fixture.runtime();
  const set = await fixture.replicaSet(runtime);
  await fixture.client.of(pods).create({
    metadata: { name: "forged", namespace, labels: { [labels.runtime]: "bash" } },
    spec: { containers: [{ name: "runtime", image: "evil:1" }] },
  });
  await fixture.setReady(await fixture.client.of(pods).get({ namespace, name: "forged" }), true);
  await fixture.start();
  await fixture.run("a");
  await fixture.elapse(5500);
  expect(await fixture.status("a")).toMatchObject({
    reason: "NoReadyPods",
    message: "Runtime bash has no ready Pod (1 Pod: 1 not owned by the Runtime)",
  });
  await fixture.pod(set, "p1");
  await fixture.settle();
  expect(await fixture.status("a")).toMatchObject({ assignedPod: "p1" });
});

test("an impossible request fails and names the field, and termination before placement cancels", async () => {
  await fixture.pool(1);
  await fixture.start();
  await fixture.run("half", { resources: { requests: { runs: "500m" } } });
  await fixture.run("stopped", {
    termination: { mode: "Immediate", message: "not needed" },
    workspace: { name: "none" },
  });
  await fixture.settle();
  expect(await fixture.status("half")).toMatchObject({
    phase: "Failed",
    reason: "InvalidResources",
    message: 'spec.resources.requests.runs is "500m"; use non-negative integers',
  });
  expect(await fixture.status("stopped")).toMatchObject({
    phase: "Cancelled",
    reason: "Cancelled",
    message: "not needed",
  });
  expect(fixture.scheduler?.metrics()).toMatchObject({ pending: 0, active: 0 });
});

test("a request larger than any Pod waits and reports at once that it cannot fit, and others pass it", async () => {
  await fixture.pool(1, 2);
  await fixture.start();
  await fixture.run("huge", { resources: { requests: { runs: 3 } } });
  await fixture.run("small");
  await fixture.elapse(300);
  expect(await fixture.status("huge")).toMatchObject({
    phase: "Pending",
    reason: "InsufficientCapacity",
    message: "the resource request (runs 3) can never fit on any Pod of Runtime bash, whose capacity is runs 2",
  });
  expect(await fixture.status("small")).toMatchObject({ phase: "Scheduled" });
});

test("a large request does not starve behind small ones that keep coming", async () => {
  await fixture.pool(2, 2);
  await fixture.start();
  let createdCount = 0;
  const small = () => fixture.run(`s${String(createdCount++).padStart(3, "0")}`);
  for (let i = 0; i < 4; i++) await small();
  await fixture.settle();
  await fixture.run("large", { resources: { requests: { runs: 2 } } });
  for (let i = 0; i < 4; i++) await small();
  await fixture.settle();
  let ended = 0;
  // Small Runs end one at a time, so two slots on one Pod never become free together on their own.
  while ((await fixture.status("large")).phase === "Pending" && ended < 60) {
    await fixture.agent(`s${String(ended++).padStart(3, "0")}`, { phase: "Succeeded" });
    await small();
    await fixture.settle();
  }

  expect(await fixture.status("large")).toMatchObject({ phase: "Scheduled" });
  expect(ended).toBeGreaterThan(10);
  expect(ended).toBeLessThan(30);
});

/** Injects faults into the next status writes of Runs, in order. */
function failNext(...kinds: ("conflict" | "internal" | "lost" | "timeoutAfterCommit")[]): void {
  fixture.server.faults.onRequest = (request: FaultRequest) => {
    if (request.verb !== "patch" || request.subresource !== "status") return undefined;

    const kind = kinds.shift();
    return kind === undefined ? undefined : { kind };
  };
}

test.each(["conflict", "internal", "lost", "timeoutAfterCommit"] as const)(
  "an assignment that ends with %s is resolved to one Pod and one epoch, without leaking a slot",
  async (kind) => {
    await fixture.pool(1, 1);
    await fixture.start();
    failNext(kind);
    await fixture.run("a");
    await fixture.elapse(3000);
    expect(await fixture.status("a")).toMatchObject({ phase: "Scheduled", assignmentEpoch: 1 });
    await fixture.claim("a");
    await fixture.agent("a", { phase: "Succeeded" });
    await fixture.run("b");
    await fixture.elapse(1000);
    expect(await fixture.status("b")).toMatchObject({ phase: "Scheduled" });
    expect(fixture.scheduler?.metrics()).toMatchObject({ active: 1, pending: 0, inFlight: 0 });
  },
);

test("an abandoned assignment that reaches the API server much later does not allocate a slot twice", async () => {
  await fixture.pool(1, 1);
  await fixture.start();
  const late = [{ kind: "delay", ms: 31_000 }] as const;
  let sent = 0;
  fixture.server.faults.onRequest = ({ verb, subresource }: FaultRequest) =>
    verb === "patch" && subresource === "status" ? late[sent++] : undefined;
  await fixture.run("a");
  await fixture.run("b", { priority: 1 });
  await fixture.elapse(33_000);
  const phases = [(await fixture.status("a")).phase, (await fixture.status("b")).phase].sort();
  expect(phases).toEqual(["Pending", "Scheduled"]);
  expect(fixture.scheduler?.metrics()).toMatchObject({ active: 1, inFlight: 0 });
});

test("nothing is decided before all caches have synced", async () => {
  await fixture.pool(1);
  await fixture.run("a");
  fixture.server.faults.onRequest = ({ verb, resource }: FaultRequest) =>
    verb === "list" && resource === "pods" ? { kind: "delay", ms: 10_000 } : undefined;
  const started = fixture.start();
  await fixture.elapse(9900);
  expect(fixture.statusWrites()).toBe(0);
  expect(fixture.scheduler?.metrics()).toMatchObject({ placed: 0, waited: 0 });
  await fixture.elapse(200);
  await started;
  expect(await fixture.status("a")).toMatchObject({ phase: "Scheduled" });
  expect(fixture.statusWrites()).toBe(1);
});

test("assignments are written concurrently, at most 25 at a time", async () => {
  await fixture.pool(10, 10);
  await fixture.start();
  let most = 0;
  fixture.server.faults.onRequest = ({ verb, subresource }: FaultRequest) => {
    if (verb !== "patch" || subresource !== "status") return undefined;

    most = Math.max(most, fixture.scheduler?.metrics().inFlight ?? 0);
    return { kind: "delay", ms: 10 };
  };

  for (let i = 0; i < 100; i++) await fixture.run(`r${i}`);
  await fixture.elapse(9);
  expect(fixture.statusWrites()).toBe(0);
  await fixture.elapse(32);
  expect(fixture.statusWrites()).toBe(100);
  expect(most).toBe(25);
});

test("stop waits for in-flight writes and starts no new ones", async () => {
  await fixture.pool(1, 1);
  await fixture.start();
  fixture.server.faults.onRequest = ({ verb, subresource }: FaultRequest) =>
    verb === "patch" && subresource === "status" ? { kind: "delay", ms: 1000 } : undefined;
  await fixture.run("a");
  await fixture.settle();
  let stopped = false;
  const stopping = fixture.scheduler?.stop().then(() => {
    stopped = true;
  });
  await fixture.elapse(500);
  expect(stopped).toBe(false);
  await fixture.elapse(600);
  await stopping;
  expect(await fixture.status("a")).toMatchObject({ phase: "Scheduled" });
  await fixture.agent("a", { phase: "Succeeded" });
  await fixture.run("b");
  await fixture.elapse(60_000);
  expect(await fixture.status("b")).toMatchObject({ phase: "Pending" });
  fixture.scheduler = undefined;
});

test("an unavailable API server is not flooded with requests", async () => {
  await fixture.pool(10, 10);
  await fixture.start();
  let tries = 0;
  fixture.server.faults.onRequest = (request: FaultRequest) => {
    if (request.verb !== "patch" || request.subresource !== "status") return undefined;

    tries++;
    return { kind: "lost" };
  };

  for (let i = 0; i < 50; i++) await fixture.run(`r${i}`);
  await fixture.elapse(60_000);
  expect(tries).toBeGreaterThan(25);
  expect(tries).toBeLessThan(500);
  fixture.server.faults.onRequest = undefined;
  await fixture.elapse(60_000);
  const list = await fixture.client.of(runs).list({ namespace, fieldSelector: "status.phase=Scheduled" });
  expect(list.items).toHaveLength(50);
});

test("a new scheduler derives the used capacity from the objects alone", async () => {
  await fixture.pool(2, 2);
  await fixture.start();
  for (const name of ["a", "b", "c"]) await fixture.run(name);
  await fixture.settle();
  await fixture.claim("a");
  await fixture.stop();
  for (const name of ["d", "e", "f"]) await fixture.run(name);
  await fixture.start();
  const list = await fixture.client.of(runs).list({ namespace });
  const byPod = Map.groupBy(list.items, (run) => run.status?.assignedPod);
  expect(byPod.get("p1")).toHaveLength(2);
  expect(byPod.get("p2")).toHaveLength(2);
  expect(byPod.get(undefined)?.map((run) => run.metadata.name)).toEqual(["e", "f"]);
});

test("a Run in back-off is placed when it is due, not before", async () => {
  await fixture.pool(1);
  await fixture.start();
  await fixture.run("a");
  await fixture.settle();
  await fixture.claim("a");
  const live = await fixture.client.of(runs).get({ namespace, name: "a" });
  const nextAttemptTime = new Date(fixture.clock.now() + 10_000).toISOString();
  await fixture.client
    .of(runs)
    .update(
      { ...live, status: { phase: "Pending", assignmentEpoch: 1, attempt: 1, reason: "BackingOff", nextAttemptTime } },
      "status",
    );
  await fixture.elapse(9900);
  expect(await fixture.status("a")).toMatchObject({ phase: "Pending", reason: "BackingOff" });
  await fixture.elapse(200);
  expect(await fixture.status("a")).toEqual({
    history: [expect.objectContaining({ from: "Pending", to: "Scheduled", event: "ASSIGN", writer: "scheduler" })],
    phase: "Scheduled",
    conditions: [expect.objectContaining({ type: "Reconciling", status: "True" })],
    observedGeneration: 1,
    assignedPod: "p1",
    assignedPodUID: expect.any(String),
    assignmentEpoch: 2,
    attempt: 1,
  });
});
