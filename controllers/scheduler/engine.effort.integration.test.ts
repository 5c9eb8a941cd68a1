import { expect, onTestFinished, test, vi } from "vitest";
import { maxCompared } from "./decide.ts";
import type { PendingWrite } from "./pending-write.ts";
import { defaultPlugins } from "./plugins.ts";
import { RunClass } from "./run-class.ts";
import { makePod, makeRun, makeWorkspace, type RunOptions } from "./testing/builders.ts";
import { FakeCluster } from "./testing/fake-cluster.ts";
import { decideAll, largeCluster, shapes } from "./testing/large-cluster.ts";

const size = { pods: 300, runs: 1500 };
/** The number of Run completions that the test measures. */
const ends = 50;

/** The cost of a decision depends on the number of Pods that it examines. */
test.each(Object.entries(shapes))("a decision examines only a few of many Pods: %s", (title, shape) => {
  let examined = 0;
  const [first, ...others] = defaultPlugins.filters;
  if (first === undefined) throw new Error("no filter");

  const counting: typeof first = {
    ...first,
    filter: (...args) => {
      examined++;
      return first.filter(...args);
    },
  };
  const cluster = largeCluster(shape, size, { ...defaultPlugins, filters: [counting, ...others] });
  cluster.deliver();
  const placed: PendingWrite[] = [];
  decideAll(cluster, (pendingWrite) => placed.push(pendingWrite));
  expect(placed.length).toBeGreaterThan(size.pods / 2);
  const isApart = title === "spread by required anti-affinity";
  // This counts the compared Pods and the full Pods examined before them. A Run with anti-affinity has to examine more.
  expect(examined / placed.length).toBeLessThan(isApart ? size.pods : 2 * maxCompared);

  for (const pendingWrite of placed) cluster.perform(pendingWrite);
  // Each completion frees a slot on one of the full Pods, and the next Run in the queue takes it.
  examined = 0;
  for (const { run } of placed.slice(0, ends)) {
    cluster.setStatus(run.key, { phase: "Succeeded" });
    cluster.runs.deliver();
    decideAll(cluster, (pendingWrite) => cluster.perform(pendingWrite));
  }

  expect(examined / ends).toBeLessThanOrEqual(isApart ? 2 * size.pods : 2);
});

/** Runs one Run in each of many workspaces of one Pod, and returns how many classes and bookings were examined. */
function workForWorkspaces(count: number, shape: (i: number) => RunOptions): number {
  const cluster = new FakeCluster().withRuntime({ runs: 4 });
  cluster.pods.set(makePod("p", { capacity: { runs: 4 } }));
  cluster.deliver();

  const bookings = cluster.engine.ledger.podState("ns/uid-p")?.bookings ?? expect.fail("no Pod");
  let bookingsExamined = 0;
  bookings.values = () => {
    bookingsExamined += bookings.size;
    return Map.prototype.values.call(bookings);
  };

  const head = vi.spyOn(RunClass.prototype, "head").mockClear();
  onTestFinished(() => head.mockRestore());

  const bound = { phase: "Bound", runtime: "bash", boundPod: "p", boundPodUID: "uid-p" } as const;
  for (let i = 0; i < count; i++) {
    cluster.workspaces.set(makeWorkspace(`w${i}`, bound));
    cluster.runs.set(
      makeRun(`r${i}`, { created: i, version: "1", spec: { workspace: { name: `w${i}` } }, ...shape(i) }),
    );
  }

  const placed: PendingWrite[] = [];
  const placeAll = () => {
    cluster.deliver();
    decideAll(cluster, (pendingWrite) => {
      cluster.perform(pendingWrite);
      placed.push(pendingWrite);
    });
  };

  placeAll();
  for (const { run } of placed) {
    cluster.setStatus(run.key, { phase: "Succeeded" });
    placeAll();
  }

  expect(placed).toHaveLength(count);
  return bookingsExamined + head.mock.calls.length;
}

/** Small Runs overtake large Runs, so the Pod is often reserved. */
const threeSizes = (i: number) => ({ requests: { runs: 1 + (i % 3) } });

test.each<[string, (i: number) => RunOptions]>([
  ["jobs", (i) => ({ group: `g${i}` })],
  ["jobs of three sizes", (i) => ({ group: `g${i}`, ...threeSizes(i) })],
  ["Runs of three sizes", threeSizes],
])("the work for a Run does not grow with the waiting workspaces of its Pod: %s", (_, shape) => {
  const few = workForWorkspaces(100, shape) / 100;
  const many = workForWorkspaces(400, shape) / 400;

  expect(many).toBeLessThan(1.5 * few);
});
