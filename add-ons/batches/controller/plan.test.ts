import { expect, test } from "vitest";
import { sharedCoresAnnotation } from "#api/batches/children.ts";
import { readLedger } from "#api/batches/ledger.ts";
import { makeRuntime } from "#controllers/scheduler/testing/builders.ts";
import { reconcileTime } from "#kube/reconcile-time.ts";
import { assignChunks, firstChunksOf, parallelismOf } from "./plan.ts";

const now = Date.parse("2026-07-06T12:00:00Z");

test("a small Batch starts with one chunk, and uses its other slots if that chunk is slow", () => {
  const probing = assignChunks(readLedger(undefined, 10), 4, 500, reconcileTime(now));
  expect(probing.chunks.map(({ indexes }) => indexes)).toEqual([[0, 3]]);
  expect(assignChunks(probing, 4, 500, reconcileTime(now + 199))).toEqual(probing);
  expect(assignChunks(probing, 4, 500, reconcileTime(now + 200)).chunks).toHaveLength(4);
});

test("a large Batch uses all its slots from the start", () => {
  expect(assignChunks(readLedger(undefined, 1000), 4, 500, reconcileTime(now)).chunks).toHaveLength(4);
});

test.each([
  ["short commands use one Pod on two cores", { cores: "2", itemMicroseconds: 3000 }, 4],
  ["short commands use every core", { cores: "12", itemMicroseconds: 3000 }, 12],
  ["short commands use no more slots than exist", { cores: "64", itemMicroseconds: 3000 }, 32],
  ["slow commands use every slot", { cores: "2", itemMicroseconds: 50_000 }, 32],
  ["a large Batch waits for its first report", { cores: "2" }, 4],
  ["a large Batch stops waiting if no item finishes", { cores: "2", elapsedMs: 1500 }, 32],
  ["a small Batch is divided among all slots", { cores: "2", spec: { completions: 100 } }, 32],
  ["a handler uses every slot", { cores: "2", spec: { handler: "main.handle" } }, 32],
  ["an explicit parallelism applies", { cores: "2", spec: { parallelism: 20 } }, 20],
  ["an invalid annotation sets no limit", { cores: "two" }, 32],
])("when Pods share their cores, %s", (_, overrides, expected) => {
  const { cores, elapsedMs, spec, ...measured } = { elapsedMs: 0, spec: {}, ...overrides };
  const base = makeRuntime("bash");
  const runtime = {
    ...base,
    metadata: { ...base.metadata, annotations: { [sharedCoresAnnotation]: cores } },
    spec: { ...base.spec, capacity: { resources: { runs: 4 } }, autoscaling: { maxReplicas: 8 } },
  };
  const ledger = { ...readLedger(undefined, 20_000), ...measured };
  expect(
    parallelismOf({ runtime: "bash", completions: 20_000, ...spec }, runtime, ledger, (ms) => elapsedMs >= ms),
  ).toBe(expected);
});

test.each([
  ["waits for its first report", {}, 4],
  ["stops waiting after a report", { itemMicroseconds: 3000 }, undefined],
  ["stops waiting if no item finishes", { elapsedMs: 1500 }, undefined],
  ["does not wait if it sets the parallelism", { spec: { parallelism: 20 } }, undefined],
  ["does not wait if the Pods have separate cores", { annotations: {} }, undefined],
])("before it needs more Pods on shared cores, a Batch %s", (_, overrides, expected) => {
  const defaults = { elapsedMs: 0, spec: {}, annotations: { [sharedCoresAnnotation]: "2" } };
  const { elapsedMs, spec, annotations, ...measured } = { ...defaults, ...overrides };
  const base = makeRuntime("bash");
  const runtime = {
    ...base,
    metadata: { ...base.metadata, annotations },
    spec: { ...base.spec, capacity: { resources: { runs: 4 } } },
  };
  const batch = { runtime: "bash", completions: 100, handler: "main.handle", ...spec };
  const ledger = { ...readLedger(undefined, 100), ...measured };
  expect(firstChunksOf(batch, runtime, ledger, (ms) => elapsedMs >= ms)).toBe(expected);
});

test("chunks that start before the others leave them their share of the items", () => {
  const ledger = assignChunks(readLedger(undefined, 320), 32, 0, reconcileTime(now), { maxChunks: 2 });
  expect(ledger.chunks.map(({ indexes }) => indexes)).toEqual([
    [0, 10],
    [10, 20],
  ]);
});

test.each([
  [0, 0, 4],
  [2, 1000, 8],
  [2, 3000, 40],
  [60, 3000, 256],
])(
  "with %i ready Pods of a pool that has sizes, a Batch uses after %i ms %i slots",
  (readyReplicas, elapsedMs, slots) => {
    const base = makeRuntime();
    const autoscaling = { maxReplicas: 64, maxResources: { cpu: 8 } };
    const spec = { ...base.spec, capacity: { resources: { runs: 4 } }, autoscaling };
    const runtime = { ...base, spec, status: { readyReplicas } };
    const batch = { runtime: "bash", completions: 20_000 };
    expect(parallelismOf(batch, runtime, readLedger(undefined, 20_000), (ms) => elapsedMs >= ms)).toBe(slots);
  },
);
