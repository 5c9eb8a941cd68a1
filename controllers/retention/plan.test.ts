import fc from "fast-check";
import { expect, test } from "vitest";
import { expiredWork, type FinishedWork, type RetentionSettings } from "./plan.ts";

test("each namespace has its own limit, and keeps its newest work whatever its size", () => {
  const work = ["quiet", "busy", "busy", "busy"].map((namespace, finishedAt) => ({
    namespace,
    finishedAt,
    objects: 9,
  }));
  expect(expiredWork(work, { maxObjects: 5 }, 3_600_000)).toEqual(work.slice(1, 3));
});

const now = 3_600_000;

/** Gives the items increasing completion times, and returns the indexes of the items that are kept. */
function kept(items: readonly Partial<FinishedWork>[], settings: RetentionSettings): number[] {
  const work = items.map((item, index) => ({ namespace: "a", finishedAt: index, objects: 1, ...item, index }));
  const expired = new Set(expiredWork(work, settings, now));
  return work.filter((each) => !expired.has(each)).map(({ index }) => index);
}

const release = { series: "release" };
const flood = { series: "webhook", objects: 10 };

test("a busy Workflow displaces only the older runs of another Workflow", () => {
  const work = [release, release, release, {}, flood];
  expect(kept(work, { maxObjects: 10 })).toEqual([4]);
  expect(kept(work, { maxObjects: 10, runsPerWorkflow: 2 })).toEqual([1, 2, 4]);
});

test("the age limit also applies to the latest runs", () => {
  expect(kept([release], { maxAgeSeconds: 3600, runsPerWorkflow: 2 })).toEqual([]);
});

test("a full reserve keeps one run of each Workflow before any second run, and skips a run that does not fit", () => {
  const work = [{ series: "rare" }, release, release, release, { series: "huge", objects: 3 }, flood];
  expect(kept(work, { maxObjects: 6, runsPerWorkflow: 3 })).toEqual([0, 2, 3, 5]);
});

test("the spare runs of a schedule use only the capacity that other work leaves", () => {
  const spare = { isSpare: true };
  expect(kept([{}, {}, spare, spare, spare], { maxObjects: 4, runsPerWorkflow: 1 })).toEqual([0, 1, 3, 4]);
});

test("the longer history deletes nothing earlier, and stays bounded", () => {
  const item = fc.record({
    objects: fc.integer({ min: 1, max: 8 }),
    series: fc.constantFrom(undefined, "a", "b", "c", "d", "e"),
    isSpare: fc.boolean(),
  });
  const limit = fc.integer({ min: 1, max: 40 });
  fc.assert(
    fc.property(fc.array(item, { maxLength: 60, size: "max" }), limit, limit, (items, maxObjects, runsPerWorkflow) => {
      const after = kept(items, { maxObjects, runsPerWorkflow });
      // Without the setting, the schedule has deleted its spare runs, so they do not count.
      const withoutSpare = items.map(({ objects, isSpare }) => ({ objects: isSpare ? 0 : objects }));
      const before = kept(withoutSpare, { maxObjects }).filter((index) => !items[index]?.isSpare);
      expect(after).toEqual(expect.arrayContaining(before));
      const objects = after.reduce((sum, index) => sum + (items[index]?.objects ?? 0), 0);
      // The last item within the limit can cross it.
      expect(objects).toBeLessThan(1.5 * maxObjects + 8);
    }),
  );
});
