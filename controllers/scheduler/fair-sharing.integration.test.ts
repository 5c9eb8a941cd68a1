import fc from "fast-check";
import TinyQueue from "tinyqueue";
import { expect, onTestFinished, test, vi } from "vitest";
import { maxOvertaken } from "./placement.ts";
import { Queue } from "./queue.ts";
import { makePod, makeRun, makeWorkload, makeWorkspace, type RunOptions } from "./testing/builders.ts";
import { FakeCluster } from "./testing/fake-cluster.ts";
import { decideAll } from "./testing/large-cluster.ts";
import { isBefore, type Workload } from "./workload.ts";

const bound = { phase: "Bound", runtime: "bash", boundPod: "p", boundPodUID: "uid-p" } as const;

/** A Runtime with one Pod, on which Runs finish in the order in which they started. */
class OnePod {
  readonly cluster: FakeCluster;
  readonly #active: Workload[] = [];
  #age = 0;

  constructor(slots = 1) {
    this.cluster = new FakeCluster().withRuntime({ runs: slots });
    this.cluster.pods.set(makePod("p", { capacity: { runs: slots } }));
  }

  submit(prefix: string, count: number, options: RunOptions | ((i: number) => RunOptions)): void {
    for (let i = 0; i < count; i++) {
      const own = typeof options === "function" ? options(i) : options;
      if (own.spec?.workspace) this.cluster.workspaces.set(makeWorkspace(own.spec.workspace.name, bound));

      this.cluster.runs.set(makeRun(`${prefix}${i}`, { created: this.#age++, ...own }));
    }

    this.#schedule();
  }

  /** Finishes Runs one at a time, and returns the names of the Runs that start as a result. */
  finish(count: number): string[] {
    return Array.from({ length: count }).flatMap(() => {
      this.cluster.setStatus(this.#active.shift()?.key ?? "", { phase: "Succeeded" });
      return this.#schedule();
    });
  }

  #schedule(): string[] {
    const before = this.#active.length;
    this.cluster.deliver();
    decideAll(this.cluster, (pendingWrite) => {
      this.cluster.perform(pendingWrite);
      this.#active.push(pendingWrite.run);
    });
    return this.#active.slice(before).map(({ name }) => name);
  }
}

const alice = { submitter: "alice" };
const bob = { submitter: "bob" };

test("a backlog of 10,000 Runs delays another submitter's Run by one free slot", () => {
  const pod = new OnePod(4);
  pod.submit("a", 10_000, alice);
  pod.submit("b", 1, bob);
  expect(pod.finish(4)).toEqual(["a4", "b0", "a5", "a6"]);
});

test("a submitter's groups take turns, and do not increase the submitter's share", () => {
  const pod = new OnePod();
  pod.submit("running", 1, {});
  pod.submit("x", 3, { ...alice, group: "x" });
  pod.submit("y", 3, { ...alice, group: "y" });
  pod.submit("a", 3, alice);
  pod.submit("b", 4, bob);
  expect(pod.finish(8)).toEqual(["x0", "b0", "y0", "b1", "a0", "b2", "x1", "b3"]);
});

test("a sequence number moves a Run ahead only within its group", () => {
  const pod = new OnePod();
  pod.submit("running", 1, {});
  pod.submit("b", 3, (sequence) => ({ ...bob, sequence }));
  pod.submit("x", 3, (sequence) => ({ ...alice, group: "x", sequence, spec: { workspace: { name: `w${sequence}` } } }));
  expect(pod.finish(6)).toEqual(["b0", "x2", "b1", "x1", "b2", "x0"]);
});

test("a queue time replaces the creation time only within a group", () => {
  const pod = new OnePod();
  const queueTimeOf = (index: number): string => `2026-01-01T00:00:00.00${9 - index}000Z`;
  pod.submit("running", 1, {});
  pod.submit("b", 3, (index) => ({ ...bob, queueTime: queueTimeOf(index) }));
  pod.submit("x", 3, (index) => ({ ...alice, group: "x", queueTime: queueTimeOf(index) }));
  expect(pod.finish(6)).toEqual(["b0", "x2", "b1", "x1", "b2", "x0"]);
});

test("different workspaces and labels do not increase a submitter's share or reorder their Runs", () => {
  const pod = new OnePod();
  pod.submit("a", 40, (i) => ({ ...alice, labels: { n: `${i}` }, spec: { workspace: { name: `w${i}` } } }));
  pod.finish(2 * maxOvertaken);
  pod.submit("b", 2, bob);
  expect(pod.finish(5)).toEqual(["a33", "b0", "a34", "b1", "a35"]);
});

test("Runs without a recorded submitter form one share, and a higher priority comes before any turn", () => {
  const pod = new OnePod();
  pod.submit("old", 4, {});
  pod.submit("b", 2, bob);
  pod.submit("urgent", 2, { ...bob, spec: { priority: 1 } });
  expect(pod.finish(7)).toEqual(["urgent0", "urgent1", "old1", "b0", "old2", "b1", "old3"]);
});

test("a submitter who creates one Run at a time cannot skip ahead of a backlog", () => {
  const pod = new OnePod();
  pod.submit("a", 10, alice);
  for (let i = 1; i < 4; i++) {
    pod.submit(`b${i}-`, 1, bob);
    expect(pod.finish(2)).toEqual([`a${i}`, `b${i}-0`]);
  }
});

const large = { requests: { runs: 4 } };

test("a large Run is not starved by another submitter's older small Runs", () => {
  const pod = new OnePod(4);
  pod.submit("a", 200, alice);
  pod.submit("large", 1, { ...bob, ...large });
  expect(pod.finish(maxOvertaken + 5)).toContain("large0");
  expect(pod.finish(1)).toHaveLength(4);
});

test("large Runs of several submitters all start while their own small Runs keep using their turns", () => {
  const pod = new OnePod(4);
  pod.submit("running", 4, {});
  for (const submitter of ["a", "b", "c"]) {
    pod.submit(`large-${submitter}`, 1, { submitter, ...large });
    pod.submit(submitter, 200, { submitter });
  }

  const started = pod.finish(3 * (maxOvertaken + 5));
  expect(started.filter((name) => name.startsWith("large")).sort()).toEqual(["large-a0", "large-b0", "large-c0"]);
  expect(pod.cluster.engine.ledger.holding).toBe(0);
});

test.each<[string, (i: number) => RunOptions]>([
  ["two submitters", (i) => (i % 2 === 0 ? alice : bob)],
  ["a submitter for each Run", (i) => ({ submitter: `u${i}` })],
  ["a group for each Run", (i) => ({ ...alice, group: `g${i}` })],
  [
    "a group and a workspace for each Run",
    (i) => ({ ...alice, group: `g${i}`, spec: { workspace: { name: `w${i}` } } }),
  ],
])("a free slot takes as many steps with 10,000 waiting Runs as with 100: %s", (_, options) => {
  onTestFinished(() => void vi.restoreAllMocks());
  const stepsWith = (backlog: number) => {
    const pod = new OnePod();
    pod.submit("r", backlog, options);
    const before = { ...pod.cluster.counters };
    const spies = (["push", "pop", "peek"] as const).map((method) => vi.spyOn(TinyQueue.prototype, method));
    expect(pod.finish(50)).toHaveLength(50);
    const heapOperations = spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0);
    vi.restoreAllMocks();
    const { placed, waited, woken } = pod.cluster.counters;
    return { heapOperations, decisions: placed + waited - before.placed - before.waited, woken: woken - before.woken };
  };

  expect(stepsWith(10_000)).toEqual(stepsWith(100));
});

const change = fc.oneof(
  fc.constant("place" as const),
  fc.nat(),
  fc.record({
    submitter: fc.constantFrom("a", "b", "c"),
    group: fc.constantFrom("", "x", "y"),
    requests: fc.record({ runs: fc.integer({ min: 1, max: 3 }) }),
    created: fc.nat({ max: 3 }),
  }),
);

test("the queue matches a plain round-robin model when Runs of several sizes are added, placed and deleted", () => {
  fc.assert(
    fc.property(fc.array(change, { minLength: 30, maxLength: 100 }), (changes) => {
      const queue = new Queue();
      let waiting: Workload[] = [];
      let turns = new Set<string>();
      const turnsOf = ({ submitter, group }: Workload) => [submitter, `${submitter}/${group}`];
      const firstOf = (runs: Workload[], level: number) => {
        const turn = [...turns].find((key) => runs.some((run) => turnsOf(run)[level] === key));
        return runs.filter((run) => turnsOf(run)[level] === turn);
      };

      for (const [i, operation] of changes.entries()) {
        const entry = queue.next();
        expect(entry?.run).toBe(firstOf(firstOf(waiting, 0), 1).sort((a, b) => (isBefore(a, b) ? -1 : 1))[0]);
        if (typeof operation === "object") waiting.push(queue.add(makeWorkload(`r${i}`, operation), 0).run);
        else if (entry !== undefined) {
          const leaving = operation === "place" ? entry.run : waiting[operation % waiting.length];
          if (operation === "place") {
            queue.notePlaced(entry, "p", maxOvertaken);
            turns = new Set([...turns].filter((key) => !turnsOf(entry.run).includes(key)));
          }

          queue.remove(leaving?.uid ?? "");
          waiting = waiting.filter((run) => run !== leaving);
        }

        const needed = waiting.flatMap(turnsOf);
        turns = new Set([...[...turns].filter((key) => needed.includes(key)), ...needed]);
      }
    }),
  );
});
