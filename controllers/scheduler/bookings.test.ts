import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { annotations } from "#api/labels.ts";
import { archiveName } from "#api/workspaces/archive.ts";
import { formatSpace } from "#api/workspaces/disk-space.ts";
import { trimRun } from "./caches.ts";
import { maxOvertaken } from "./placement.ts";
import { makePod, makeRun, makeRuntime, makeWorkspace, type RunOptions } from "./testing/builders.ts";
import { FakeCluster } from "./testing/fake-cluster.ts";
import { maxUpdateWaitMs } from "./up-to-date.ts";

const noon = 12 * 3600;

/** The Runs `w-1`, `w-2` and so on use the workspace `w`. */
class Fixture extends FakeCluster {
  constructor(slots: number, ...pods: string[]) {
    super();
    this.withRuntime({ runs: slots });
    for (const name of pods) this.setPod(name, { capacity: { runs: slots } });
  }

  setPod(...[name, options]: Parameters<typeof makePod>): void {
    this.pods.set(makePod(name, options));
  }

  setWorkspace(name: string, pod?: string): void {
    const workspace = makeWorkspace(
      name,
      pod ? { phase: "Bound", boundPod: pod, boundPodUID: `uid-${pod}` } : undefined,
    );
    this.workspaces.set({ ...workspace, spec: { ...workspace.spec, bindingMode: "WaitForFirstRun" } });
  }

  add(name: string, options: RunOptions = {}): void {
    const [workspace = ""] = name.split("-");
    if (!this.workspaces.stored.has(`ns/${workspace}`)) this.setWorkspace(workspace);

    const run = makeRun(name, {
      group: workspace,
      created: noon,
      spec: { workspace: { name: workspace } },
      ...options,
    });
    const marked = { ...run.metadata.annotations, [annotations.handoffSeconds]: "10" };
    this.runs.set({ ...run, metadata: { ...run.metadata, annotations: marked } });
  }

  finish(name: string): void {
    this.settle();
    this.setStatus(`ns/${name}`, { phase: "Succeeded" });
  }

  /** Returns the Pod of each Run, with a question mark if it is only nominated. */
  podsOf(...names: string[]): (string | undefined)[] {
    this.settle();
    return names.map((name) => {
      const { assignedPod, nominatedPodUID } = this.runs.stored.get(`ns/${name}`)?.status ?? {};
      return nominatedPodUID ? `${nominatedPodUID.replace("uid-", "")}?` : assignedPod;
    });
  }
}

test("a nomination keeps its slot from all other Runs, however long the binding takes", () => {
  const cluster = new Fixture(1, "a");
  cluster.add("w-1");
  cluster.settle();
  cluster.add("x-1");
  cluster.runs.set(makeRun("plain"));
  cluster.elapse(300_000);
  expect(cluster.podsOf("w-1", "x-1", "plain")).toEqual(["a?", undefined, undefined]);
  cluster.setWorkspace("w", "a");
  expect(cluster.podsOf("w-1", "x-1", "plain")).toEqual(["a", undefined, undefined]);
});

test.each(["lost", "unseen"] as const)("a slot is nominated once if the write is %s", (fault) => {
  const cluster = new Fixture(1, "a");
  cluster.add("w-1");
  cluster.add("x-1");
  cluster.deliver();
  cluster.decide();
  for (const pendingWrite of cluster.pendingWrites.splice(0)) cluster.perform(pendingWrite, fault);
  cluster.decide();
  cluster.elapse(5000);
  expect(cluster.podsOf("w-1", "x-1").sort()).toEqual(["a?", undefined]);
});

test("only one Run of a workspace is nominated, and a binding overrides the nomination", () => {
  const cluster = new Fixture(1, "a", "b");
  cluster.add("w-1");
  cluster.add("w-2");
  expect(cluster.podsOf("w-1", "w-2")).toEqual(["a?", undefined]);
  cluster.setWorkspace("w", "b");
  cluster.add("x-1");
  expect(cluster.podsOf("w-1", "x-1")).toEqual(["b", "a?"]);
});

test("another Pod is nominated if the first one begins to drain", () => {
  const cluster = new Fixture(1, "a", "b");
  cluster.add("w-1");
  cluster.settle();
  cluster.setPod("a", { draining: true });
  expect(cluster.podsOf("w-1")).toEqual(["b?"]);
});

test("a first Run never gets an isolated Pod", () => {
  const cluster = new Fixture(1);
  cluster.setPod("a", { isolated: true });
  cluster.add("w-1");
  expect(cluster.podsOf("w-1")).toEqual([undefined]);
});

test("a first Run accepts an outdated Pod only after a wait", () => {
  const cluster = new Fixture(1, "a");
  const runtime = makeRuntime();
  cluster.runtimes.set({ ...runtime, spec: { ...runtime.spec, secrets: ["new"] } });
  cluster.add("w-1");
  expect(cluster.podsOf("w-1")).toEqual([undefined]);
  cluster.elapse(maxUpdateWaitMs);
  expect(cluster.podsOf("w-1")).toEqual(["a?"]);
});

test("after a restart, nominated and continuing Runs come before first Runs", () => {
  const cluster = new Fixture(2, "a");
  cluster.add("x-1");
  cluster.add("y-1", { status: { nominatedPodUID: "uid-a" } });
  cluster.setWorkspace("w", "a");
  cluster.add("w-2");
  expect(cluster.podsOf("x-1", "y-1", "w-2")).toEqual([undefined, "a?", "a"]);
});

test("a handoff excludes first Runs until it expires", () => {
  const cluster = new Fixture(1, "a");
  cluster.setWorkspace("w", "a");
  cluster.add("w-1");
  cluster.add("x-1");
  cluster.finish("w-1");
  cluster.elapse(9999);
  expect(cluster.podsOf("x-1")).toEqual([undefined]);
  cluster.elapse(1);
  expect(cluster.podsOf("x-1")).toEqual(["a?"]);
});

test("an ordinary Run takes a handed-off slot only if no other slot is free", () => {
  const cluster = new Fixture(1, "a", "b");
  cluster.setWorkspace("w", "a");
  cluster.add("w-1");
  cluster.finish("w-1");
  for (const name of ["one", "two"]) cluster.runs.set(makeRun(name));
  expect(cluster.podsOf("one", "two")).toEqual(["b", "a"]);
});

test.each([
  [30, undefined],
  [600, "a?"],
])("while a Run backs off for %i seconds, a first Run gets %s", (seconds, pod) => {
  const cluster = new Fixture(1, "a");
  cluster.setWorkspace("w", "a");
  cluster.add("w-1", { status: { nextAttemptTime: new Date(cluster.wall + seconds * 1000).toISOString() } });
  cluster.add("x-1");
  expect(cluster.podsOf("x-1")).toEqual([pod]);
});

test("the Runs of a sequence do not count as overtaking a large Run", () => {
  const cluster = new Fixture(2, "a");
  cluster.setWorkspace("w", "a");
  cluster.add("large-1", { requests: { runs: 2 } });
  for (let step = 1; step <= 2 * maxOvertaken; step++) {
    cluster.add(`w-${step}`);
    cluster.finish(`w-${step}`);
  }

  cluster.add("small-1");
  expect(cluster.podsOf("small-1")).toEqual(["a?"]);
});

test("a sequence, and a Run that it may wait for, can use a Pod that is reserved for a large first Run", () => {
  const cluster = new Fixture(2, "a");
  cluster.setWorkspace("w", "a");
  cluster.add("w-1");
  cluster.add("large-1", { requests: { runs: 2 } });
  for (let n = 0; n <= maxOvertaken; n++) {
    cluster.runs.set(makeRun(`plain${n}`));
    expect(cluster.podsOf(`plain${n}`)).toEqual(["a"]);
    cluster.finish(`plain${n}`);
  }

  cluster.finish("w-1");
  cluster.add("w-2");
  cluster.add("small-1");
  expect(cluster.podsOf("w-2", "small-1")).toEqual(["a", undefined]);
  cluster.finish("w-2");
  cluster.elapse(10_000);
  expect(cluster.podsOf("large-1")).toEqual(["a?"]);
});

const gibibyte = 2 ** 30;

function setSpace(cluster: Fixture, name: string, free: number): void {
  const pod = makePod(name, { capacity: { runs: 4 } });
  const space = formatSpace({ freeBytes: free * gibibyte, totalBytes: 10 * gibibyte });
  const marks = {
    ...pod.metadata.annotations,
    [annotations.diskSpace]: space,
  };
  cluster.pods.set({ ...pod, metadata: { ...pod.metadata, annotations: marks } });
}

function restore(cluster: Fixture, name: string, object: string): void {
  const workspace = makeWorkspace(name, undefined);
  const restoreFrom = { name, archive: `${object}@sha256:${"0".repeat(64)}` };
  cluster.workspaces.set({ ...workspace, spec: { ...workspace.spec, bindingMode: "WaitForFirstRun", restoreFrom } });
  cluster.add(`${name}-1`);
}

test("a restore is assigned to a Pod with space that no other restore is about to fill", () => {
  const cluster = new Fixture(4);
  setSpace(cluster, "a", 3);
  setSpace(cluster, "b", 10);
  for (const name of ["w", "x"]) restore(cluster, name, archiveName(name, 6 * gibibyte));
  expect(cluster.podsOf("w-1", "x-1")).toEqual(["b?", undefined]);
  setSpace(cluster, "a", 7);
  expect(cluster.podsOf("w-1", "x-1")).toEqual(["b?", "a?"]);
});

test("a session that has been paused resumes on a Pod with space for its saved files", () => {
  const cluster = new Fixture(4);
  setSpace(cluster, "a", 3);
  cluster.runs.set(makeRun("session", { spec: { mode: { session: {} } } }));
  expect(cluster.podsOf("session")).toEqual(["a"]);

  setSpace(cluster, "b", 10);
  cluster.runs.set(makeRun("neighbor", { status: { phase: "Running", assignedPod: "b", assignedPodUID: "uid-b" } }));
  const snapshot = { sizeBytes: 6 * gibibyte } as ArtifactRef;
  cluster.runs.set(makeRun("session", { spec: { mode: { session: {} } }, status: { phase: "Pending", snapshot } }));
  expect(cluster.podsOf("session")).toEqual(["b"]);
});

test.each([
  ["that fit only there", 2],
  ["that fit nowhere, so that its agent reports the error", 20],
])("an empty Pod gets artifacts %s", (_, gibibytes) => {
  const cluster = new Fixture(4);
  setSpace(cluster, "a", 3);
  setSpace(cluster, "b", 10);
  const artifactInputs = ["x", "y"].map((path) => ({ path, ref: { sizeBytes: gibibytes * gibibyte } as ArtifactRef }));
  cluster.runs.set(trimRun(makeRun("plain", { spec: { artifactInputs } })));
  expect(cluster.podsOf("plain")).toEqual(["b"]);
});
