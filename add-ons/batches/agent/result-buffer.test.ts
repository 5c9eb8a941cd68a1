import fc from "fast-check";
import { expect, test } from "vitest";
import { setOf } from "#util/index-set.ts";
import { resultRanges } from "./batch-results.ts";
import { ResultBuffer } from "./result-buffer.ts";

const indexes = fc.uniqueArray(fc.nat(30));
const ascending = (list: readonly number[]) => list.toSorted((a, b) => a - b);

test("results that are added in any order can be read by their indexes", () => {
  fc.assert(
    fc.property(indexes, indexes, (added, wanted) => {
      const buffer = new ResultBuffer();
      for (const index of added) buffer.add(index, index % 3 === 0, `é${index}`);
      const segment = { attempt: 1, ...buffer.contents() };
      expect(segment.failed).toEqual(setOf(ascending(added).filter((index) => index % 3 === 0)));
      expect(segment.succeeded).toEqual(setOf(ascending(added).filter((index) => index % 3 !== 0)));
      const read = [...resultRanges(segment, setOf(ascending(wanted)))].map(({ lines }) => lines.toString());
      const expected = ascending(added).filter((index) => wanted.includes(index));
      expect(read.join("")).toBe(expected.map((index) => `é${index}\n`).join(""));
    }),
  );
});
