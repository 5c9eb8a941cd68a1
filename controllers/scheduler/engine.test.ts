import { expect, test } from "vitest";
import { claimMs } from "./claims.ts";
import { maxOvertaken } from "./placement.ts";
import {
  makePod,
  makeRun,
  makeWorkload,
  makeWorkspace,
  type PodOptions,
  type RunOptions,
  requires,
} from "./testing/builders.ts";
import { FakeCluster } from "./testing/fake-cluster.ts";

/** Creates a cluster with the Runtime `bash` and ready Pods with the given numbers of slots. */
function cluster(pods: Record<string, number>, options: PodOptions = {}): FakeCluster {
  const fake = new FakeCluster().withRuntime({ runs: 2 });
  for (const [name, runs] of Object.entries(pods)) fake.pods.set(makePod(name, { capacity: { runs }, ...options }));
  fake.deliver();
  return fake;
}

let age = 0;
const create = (to: FakeCluster, name: string, options: RunOptions = {}) =>
  to.runs.set(makeRun(name, { created: age++, version: to.version(), ...options }));
const statusOf = (fake: FakeCluster, name: string) => fake.runs.stored.get(`ns/${name}`)?.status;
const podOf = (fake: FakeCluster, name: string) => statusOf(fake, name)?.assignedPod;

function claim(on: FakeCluster, name: string): void {
  const status = statusOf(on, name);
  if (status !== undefined)
    on.setStatus(`ns/${name}`, { ...status, phase: "Running", attempt: (status.attempt ?? 0) + 1 });
}

function end(on: FakeCluster, name: string): void {
  on.setStatus(`ns/${name}`, { phase: "Succeeded" });
}

test("a Run with isolation: Pod waits for a fresh Pod, which no other Run ever uses", () => {
  const c = cluster({ p: 1 });
  create(c, "s", { spec: { isolation: "Pod" } });
  c.settle();
  expect(podOf(c, "s")).toBeUndefined();
  create(c, "a");
  create(c, "b");
  create(c, "t", { spec: { isolation: "Pod" } });
  c.pods.set(makePod("own", { isolated: true }));
  c.settle();
  expect(["s", "a", "b", "t"].map((name) => podOf(c, name))).toEqual(["own", "p", undefined, undefined]);
  claim(c, "s");
  c.settle();
  end(c, "s");
  c.settle();
  expect([podOf(c, "b"), podOf(c, "t")]).toEqual([undefined, undefined]);
  c.pods.set(makePod("next", { isolated: true }));
  c.settle();
  expect([podOf(c, "b"), podOf(c, "t")]).toEqual([undefined, "next"]);
});

test("a reserved Pod is released to other Runs when the Run it was reserved for is deleted", () => {
  const c = cluster({ p: 2 });
  for (let i = 0; i < 2; i++) create(c, `s${i}`);
  c.settle();
  create(c, "large", { requests: { runs: 2 } });
  for (let i = 2; i < 2 + maxOvertaken + 1; i++) {
    create(c, `s${i}`);
    claim(c, `s${i - 1}`);
    end(c, `s${i - 2}`);
    c.settle();
  }

  expect(c.engine.ledger.holding).toBe(1);
  const last = Array.from({ length: 40 }, (_, i) => `s${i}`).filter((name) => statusOf(c, name)?.phase === undefined);
  const waiting = last.find((name) => c.runs.stored.has(`ns/${name}`));
  expect(waiting).toBeDefined();
  c.runs.delete("ns/large");
  c.settle();
  expect(c.engine.ledger.holding).toBe(0);
  expect(statusOf(c, waiting ?? "")?.phase).toBe("Scheduled");
});

test("a Pod is no longer reserved for a Run whose required affinity it stops satisfying", () => {
  const c = cluster({ p: 2 });
  create(c, "member", { labels: { app: "db" } });
  create(c, "other");
  c.settle();
  create(c, "picky", { requests: { runs: 1 }, spec: requires({ app: "db" }) });
  c.settle();
  const p = c.engine.ledger.podState("ns/uid-p");
  if (p === undefined) throw new Error("no Pod");

  c.engine.ledger.hold(makeWorkload("picky", { created: 2 }), p);
  for (const name of ["member", "other"]) claim(c, name);
  end(c, "member");
  c.settle();
  expect(podOf(c, "picky")).toBeUndefined();
  expect(c.engine.ledger.holding).toBe(0);
  create(c, "late");
  c.settle();
  expect(podOf(c, "late")).toBe("p");
});

test("a reserved Pod is immediately open to a higher-priority Run, even if its class is blocked", () => {
  const c = cluster({ p: 3 });
  create(c, "old", { requests: { runs: 2 } });
  create(c, "large", { requests: { runs: 3 } });
  c.settle();
  const p = c.engine.ledger.podState("ns/uid-p");
  if (p === undefined) throw new Error("no Pod");

  c.engine.ledger.hold(makeWorkload("large", { created: 0 }), p);
  create(c, "late");
  c.settle();
  expect(podOf(c, "late")).toBeUndefined(); // one slot is free, but reserved
  create(c, "urgent", { spec: { priority: 1 } });
  c.settle();
  expect([podOf(c, "late"), podOf(c, "urgent")]).toEqual([undefined, "p"]);
});

test("a Pod that failed to claim a Run is avoided until it claims again", () => {
  const c = cluster({ p: 4, q: 4 });
  create(c, "a");
  c.settle();
  expect(podOf(c, "a")).toBe("p");
  c.elapse(claimMs);
  expect(statusOf(c, "a")).toMatchObject({ phase: "Scheduled", assignedPod: "q", assignmentEpoch: 2 });
  for (const name of ["b", "c"]) create(c, name);
  c.settle();
  expect([podOf(c, "b"), podOf(c, "c")]).toEqual(["q", "q"]);
  create(c, "d"); // q has capacity for only one more
  create(c, "e");
  c.settle();
  expect([podOf(c, "d"), podOf(c, "e")]).toEqual(["q", "p"]);
  claim(c, "e");
  c.settle();
  create(c, "f");
  c.settle();
  expect(podOf(c, "f")).toBe("p");
});

test("each assignment has a separate claim deadline, which a claim cancels", () => {
  const c = cluster({ p: 2 });
  create(c, "a");
  c.elapse(claimMs - 1);
  const { assignedPod: _pod, assignedPodUID: _uid, ...status } = statusOf(c, "a") ?? { phase: "Pending" };
  c.setStatus("ns/a", { ...status, phase: "Pending", reason: "HandedBack" });
  c.elapse(claimMs - 1);
  expect(statusOf(c, "a")).toMatchObject({ phase: "Scheduled", assignmentEpoch: 2 });
  claim(c, "a");
  c.elapse(10 * claimMs);
  expect(statusOf(c, "a")).toMatchObject({ phase: "Running", assignmentEpoch: 2 });
  expect(c.counters.written.takeBack).toBe(0);
});

test("a Run that its Pod keeps handing back is not rescheduled in a tight loop", () => {
  const c = cluster({ p: 2 });
  create(c, "a");
  const handBack = () => {
    const { assignedPod: _pod, assignedPodUID: _uid, ...status } = statusOf(c, "a") ?? { phase: "Pending" };
    if (status.phase === "Scheduled") c.setStatus("ns/a", { ...status, phase: "Pending", reason: "HandedBack" });
  };

  for (let ms = 0; ms < 60_000; ms += 10) {
    c.elapse(10);
    handBack();
  }

  expect(c.counters.written.assign).toBeGreaterThan(5);
  expect(c.counters.written.assign).toBeLessThan(15);
});

test("a Run that waits for affinity is woken by a matching Run, and not by other Runs", () => {
  const c = cluster({ p: 4, q: 4 });
  create(c, "follower", { spec: requires({ team: "x" }) });
  c.settle();
  const waited = c.counters.waited;
  create(c, "stranger", { labels: { team: "y" } });
  c.settle();
  expect(c.counters.waited).toBe(waited); // it was not reconsidered
  create(c, "friend", { labels: { team: "x" } });
  c.settle();
  expect(podOf(c, "follower")).toBe(podOf(c, "friend"));
});

test("label changes can unblock a waiting Run, or make an active Run repel others", () => {
  const c = cluster({ p: 4 });
  create(c, "hermit", { labels: { team: "z" }, spec: requires(undefined, { team: "x" }) });
  c.settle();
  create(c, "a", { labels: { team: "x" } });
  c.settle();
  expect(podOf(c, "a")).toBeUndefined();
  const run = c.runs.stored.get("ns/a");
  if (run === undefined) throw new Error("no Run");

  c.runs.set({ ...run, metadata: { ...run.metadata, labels: { team: "y" }, resourceVersion: c.version() } });
  c.settle();
  expect(podOf(c, "a")).toBe("p");
});

test("a Run that its labels keep off a freed Pod does not block the Runs behind it", () => {
  const c = cluster({ p: 2 });
  for (const name of ["one", "two", "a", "b"]) create(c, name, name === "a" ? { labels: { team: "x" } } : {});
  c.settle();
  expect(["one", "two", "a", "b"].map((name) => podOf(c, name))).toEqual(["p", "p", undefined, undefined]);
  create(c, "hermit", { spec: { priority: 5, ...requires(undefined, { team: "x" }) } });
  end(c, "one");
  c.settle();
  end(c, "two");
  c.settle();
  expect(["hermit", "a", "b"].map((name) => podOf(c, name))).toEqual(["p", undefined, "p"]);
  end(c, "hermit");
  c.settle();
  expect(podOf(c, "a")).toBe("p");
});

test("many unclaimed assignments are all undone, including those that change in the meantime", () => {
  const c = cluster({ p: 9, q: 9 });
  for (let i = 0; i < 6; i++) create(c, `r${i}`);
  c.settle();
  c.time += claimMs;
  const first = c.engine.next(true);
  expect(first).toMatchObject({ intent: { kind: "takeBack" } });
  for (let i = 0; i < 6; i++) {
    const run = c.runs.stored.get(`ns/r${i}`);
    if (run === undefined) throw new Error("no Run");

    const metadata = { ...run.metadata, annotations: { note: "x" }, resourceVersion: c.version() };
    c.runs.set({ ...run, metadata });
  }

  c.deliver();
  if (first !== undefined && first !== "more") c.perform(first);

  c.elapse(2000);
  expect(c.counters.written.takeBack).toBe(6);
});

test("Runs that a workspace binds to a full Pod do not keep others from free ones", () => {
  const c = cluster({ p: 1, q: 1 });
  c.workspaces.set(makeWorkspace("ws", { phase: "Bound", runtime: "bash", boundPod: "p", boundPodUID: "uid-p" }));
  create(c, "a", { spec: { workspace: { name: "ws" } } });
  create(c, "b", { spec: { workspace: { name: "ws" } } });
  create(c, "c");
  c.settle();
  expect(["a", "b", "c"].map((name) => podOf(c, name))).toEqual(["p", undefined, "q"]);
  claim(c, "c");
  end(c, "c");
  c.settle();
  expect(podOf(c, "b")).toBeUndefined();
  end(c, "a");
  c.settle();
  expect(podOf(c, "b")).toBe("p");
});

test("no change to a single Run or Pod makes the scheduler examine all waiting Runs", () => {
  const c = cluster({ p: 2, q: 2 });
  for (let i = 0; i < 500; i++) create(c, `r${String(i).padStart(3, "0")}`);
  c.settle();
  expect(c.counters).toMatchObject({ placed: 4, waited: 1 });
  claim(c, "r000");
  c.settle();
  c.pods.set(makePod("p", { capacity: { runs: 2 } })); // a heartbeat
  c.settle();
  expect(c.counters).toMatchObject({ placed: 4, waited: 1 });
  end(c, "r000");
  c.settle();
  // The next Run in the queue took it, and no other Run was tried.
  expect(c.counters).toMatchObject({ placed: 5, waited: 1 });
});

test("each waiting Run of a class reports its reason once, although they share one decision", () => {
  const c = cluster({ p: 1 });
  for (let i = 0; i < 50; i++) create(c, `r${String(i).padStart(2, "0")}`);
  c.settle();
  claim(c, "r00");
  c.elapse(29_000);
  expect(c.counters.written.wait).toBe(0);
  c.elapse(2000);
  expect(c.counters.written.wait).toBe(49);
  expect(statusOf(c, "r49")).toMatchObject({ phase: "Pending", reason: "InsufficientCapacity" });
  c.elapse(600_000);
  expect(c.counters.written.wait).toBe(49);
});

test("the first Run in the queue gets updated counts after a minute", () => {
  const c = cluster({ p: 1 });
  for (const name of ["a", "b"]) create(c, name);
  c.settle();
  claim(c, "a");
  c.elapse(31_000);
  expect(statusOf(c, "b")?.message).toContain("(1 Pod: 1 full)");
  c.pods.set(makePod("q", { ready: false }));
  c.elapse(58_000);
  expect(statusOf(c, "b")?.message).toContain("(1 Pod: 1 full)");
  c.elapse(3000);
  expect(statusOf(c, "b")?.message).toContain("(2 Pods: 1 full, 1 not ready)");
  expect(c.counters.written.wait).toBe(2);
});

test("a Pod observed before its ReplicaSet and Runtime accepts Runs once they are observed", () => {
  const c = new FakeCluster();
  c.pods.set(makePod("p"));
  create(c, "a");
  c.settle();
  expect(podOf(c, "a")).toBeUndefined();
  c.withRuntime().settle();
  expect(podOf(c, "a")).toBe("p");
});

test("after a conflict the Run is paused until its newer version arrives, or for a second", () => {
  const c = cluster({ p: 1 });
  create(c, "a");
  c.deliver();
  c.decide();
  c.setStatus("ns/a", { phase: "Pending" });
  for (const pendingWrite of c.pendingWrites.splice(0)) c.perform(pendingWrite);
  c.decide();
  expect([c.pendingWrites, c.engine.nextDue(false)]).toEqual([[], 1000]);
  c.settle();
  expect(podOf(c, "a")).toBe("p");
});

test("the scheduler's own write sets no timer while the watch has not delivered it", () => {
  const c = cluster({ p: 1 });
  create(c, "a");
  c.deliver();
  c.decide();
  for (const pendingWrite of c.pendingWrites.splice(0)) c.perform(pendingWrite, "unseen");
  expect(c.engine.nextDue(false)).toBeUndefined();
});
