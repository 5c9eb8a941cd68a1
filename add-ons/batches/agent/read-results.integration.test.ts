import fc from "fast-check";
import { beforeAll, describe, expect, test } from "vitest";
import { firstSegmentOf, linesOf } from "#api/batches/children.ts";
import { writeLedger } from "#api/batches/ledger.ts";
import type { ResultsQuery } from "#api/gateway/batches.ts";
import type { ArtifactStore } from "#stores/port.ts";
import { createMemoryStore } from "#stores/testing/memory-store.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { setOf } from "#util/index-set.ts";
import { putSegment } from "./batch-results.ts";
import { readResults } from "./read-results.ts";

const upTo = (length: number): number[] => Array.from({ length }, (_, index) => index);
const ascending = (numbers: readonly number[]): number[] => numbers.toSorted((a, b) => a - b);
const orders = ["index", "finished"] as const;

/**
 * Stores a Batch whose items ran in the given order. `failures` returns the number of attempts in which an item fails.
 */
async function storedBatch(
  order: readonly number[],
  chunkSize: number,
  attempts: number,
  failures: (index: number) => number,
) {
  const store = createMemoryStore({
    owner: { clusterUid: "c", namespace: "n" },
    random: seededRandom(1),
    now: () => 0,
  });
  let nextChunk = 0;
  for (let attempt = 1; attempt <= attempts; attempt++) {
    for (const left = order.filter((index) => failures(index) >= attempt - 1); left.length > 0; ) {
      const indexes = ascending(left.splice(0, chunkSize));
      await putSegment(store, "uid", firstSegmentOf(nextChunk++), {
        attempt,
        succeeded: setOf(indexes.filter((index) => failures(index) < attempt)),
        failed: setOf(indexes.filter((index) => failures(index) >= attempt)),
        lines: Buffer.from(indexes.map((index) => `${index} ${attempt}\n`).join("")),
      });
    }
  }

  const failed = setOf(upTo(order.length).filter((index) => failures(index) >= attempts));
  const segments = setOf(upTo(nextChunk).map(firstSegmentOf));
  const ledger = writeLedger({ pending: [], chunks: [], failed, segments, nextChunk });
  return { store, request: { uid: "uid", attempt: attempts, completions: order.length, hasEnded: true, ledger } };
}

type StoredBatch = Awaited<ReturnType<typeof storedBatch>>;

/** Reads each page as an agent with an empty cache does. Each read of a segment advances the clock by `readMs`. */
async function readAll({ store, request }: StoredBatch, query: ResultsQuery, readMs = 0) {
  const lines: string[] = [];
  const readsByPage: number[] = [];
  for (let next = query; ; ) {
    let reads = 0;
    const open: ArtifactStore["open"] = (ref) => {
      reads++;
      return store.open(ref);
    };

    const page = await readResults(
      { ...store, locate: (target) => store.locate(target), open },
      { ...request, query: next },
      { monotonic: () => reads * readMs },
    );
    lines.push(...linesOf(page.results));
    readsByPage.push(reads);
    if (page.done) return { lines, readsByPage, reads: readsByPage.reduce((sum, count) => sum + count) };

    expect(page.cursor).not.toBe(next.cursor);
    next = { ...query, cursor: page.cursor };
  }
}

describe.each(orders)("a long Batch in %s order", (order) => {
  let batch: StoredBatch;
  beforeAll(async () => {
    batch = await storedBatch(upTo(2000), 1, 2, (index) => (index % 900 === 100 ? 2 : Number(index % 50 === 0)));
  });

  test.each<[ResultsQuery, string[]]>([
    [{ failed: "true" }, ["100 2", "1000 2", "1900 2"]],
    [{ indexes: "1701" }, ["1701 1"]],
    [{ indexes: "50" }, ["50 2"]],
    [{ indexes: "1-9", failed: "true" }, []],
  ])("%j reads only a few segments", async (query, expected) => {
    const { lines, reads } = await readAll(batch, { ...query, order });
    expect(lines).toEqual(expected);
    expect(reads).toBeLessThan(80);
  });

  test("all results need about one read for each segment", async () => {
    const { lines, reads, readsByPage } = await readAll(batch, { order });
    expect(lines).toHaveLength(2000);
    expect(reads).toBeLessThan(2500);
    expect(Math.max(...readsByPage)).toBeLessThan(550);
  });
});

test("with a slow store and segments in any order, pages stay short and have each selected result once", async () => {
  const cases = fc.record({
    ran: fc.integer({ min: 1, max: 70 }).chain((size) => fc.shuffledSubarray(upTo(size), { minLength: size })),
    chunkSize: fc.integer({ min: 1, max: 3 }),
    attempts: fc.constantFrom(1, 2, 10),
    order: fc.constantFrom(...orders),
    failed: fc.constantFrom("true", "false"),
    every: fc.integer({ min: 1, max: 9 }),
    readMs: fc.constantFrom(300, 10_000),
  });
  const failures = (index: number) => (index % 3 === 0 ? index % 12 : 0);
  await fc.assert(
    fc.asyncProperty(cases, async ({ ran, chunkSize, attempts, order, failed, every, readMs }) => {
      const selection = upTo(ran.length).filter((index) => index % every === 0);
      const batch = await storedBatch(ran, chunkSize, attempts, failures);
      const { lines, readsByPage } = await readAll(batch, { order, failed, indexes: selection.join() }, readMs);
      const expected = selection
        .filter((index) => failed === "false" || failures(index) >= attempts)
        .map((index) => `${index} ${Math.min(attempts, failures(index) + 1)}`);
      expect(order === "index" ? lines : lines.toSorted()).toEqual(order === "index" ? expected : expected.toSorted());
      expect(Math.max(...readsByPage)).toBeLessThan(50);
    }),
    { numRuns: 60 },
  );
});

test("the second part of a cursor is ignored, and an invalid cursor is rejected", async () => {
  const batch = await storedBatch(upTo(3), 1, 1, () => 0);
  expect((await readAll(batch, { cursor: "2.4" })).lines).toEqual(["2 1"]);
  await expect(readAll(batch, { cursor: "2.0.4-1" })).rejects.toThrow("cursor is not valid");
});

test("the search for a result that no segment has ends with an error", async () => {
  const { store, request } = await storedBatch(upTo(50), 1, 1, () => 0);
  const damaged = { store, request: { ...request, completions: 51 } };
  await expect(readAll(damaged, { indexes: "50" }, 10_000)).rejects.toThrow("item 50 is not in the artifact store");
});
