import fc from "fast-check";
import { expect, test } from "vitest";
import { packIndexes, unpackIndexes } from "#api/batches/packed-indexes.ts";
import {
  formatIndexes,
  has,
  indexesOf,
  intersect,
  lowest,
  parseIndexes,
  parseSelection,
  setOf,
  sizeOf,
  subtract,
  unite,
} from "./index-set.ts";

const numbers = fc.uniqueArray(fc.nat(300), { maxLength: 80, size: "max" }).map((list) => list.sort((a, b) => a - b));

test("the operations match the results of a Set, and return canonical ranges", () => {
  fc.assert(
    fc.property(numbers, numbers, fc.nat(300), (left, right, number) => {
      const canonical = (set: Set<number>) => setOf([...set].sort((a, b) => a - b));
      const a = setOf(left);
      const b = setOf(right);
      const x = new Set(left);
      const y = new Set(right);
      expect(unite(a, b)).toEqual(canonical(new Set([...left, ...right])));
      expect(intersect(a, b)).toEqual(setOf(left.filter((index) => y.has(index))));
      expect(subtract(a, b)).toEqual(setOf(left.filter((index) => !y.has(index))));
      expect([...indexesOf(lowest(a, number))]).toEqual(left.slice(0, number));
      expect([sizeOf(a), has(a, number)]).toEqual([x.size, x.has(number)]);
      expect([parseIndexes(formatIndexes(a)), unpackIndexes(packIndexes(a))]).toEqual([a, a]);
    }),
  );
});

test("ranges have the format of an Indexed Job, and a long list is cut between ranges", () => {
  expect(formatIndexes(setOf([0, 1, 2, 7, 9, 10]))).toBe("0-2,7,9-10");
  expect(formatIndexes(setOf([0, 1, 2, 7, 9, 10]), 10)).toBe("0-2,7,...");
});

test.each(["3-1", "2,1", "1-3,3", "a", "1,", "-1", "1e3"])("%s is not a list of ranges", (text) => {
  expect(parseIndexes(text)).toBeUndefined();
});

test("a user can select indexes in any order, and more than once", () => {
  expect(parseSelection("7, 2-4,0-3,7")).toEqual(parseIndexes("0-4,7"));
});

test.each(["", "3-1", "1,", "a"])("%j is not a selection", (text) => {
  expect(parseSelection(text)).toBeUndefined();
});

test("any set of a million indexes fits into the status", () => {
  const million = Array.from({ length: 1_000_000 }, (_, index) => index);
  expect(packIndexes(setOf(million.filter((index) => index % 2 === 0))).length).toBeLessThan(10_000);
  const random = setOf(
    million.filter(
      (index) => (Math.sin(index) * 43758.5453) % 1 > 0 === (index % 3 === 0) || Math.sin(index * index) > 0.7,
    ),
  );
  expect(packIndexes(random).length).toBeLessThan(400_000);
});
