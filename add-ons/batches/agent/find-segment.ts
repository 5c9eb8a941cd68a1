/**
 * Finds the segment that has the result of an item. Chunks take the lowest pending indexes, so the segments of each
 * attempt are almost sorted. A binary search therefore ends near the segment, and the search then widens in both
 * directions. It would reach every segment eventually, so only its speed depends on the order.
 */

import { has, type IndexSet, indexesOf, rangesOf, span, subtract, unite } from "#util/index-set.ts";
import type { SegmentHeader } from "./batch-results.ts";
import { concurrentReads, type SegmentReader } from "./segment-reader.ts";

export interface RecordedSegments {
  readonly reader: SegmentReader;
  /** The numbers of the segments, in ascending order. */
  readonly numbers: Uint32Array;
  /** The current attempt of the Batch. */
  readonly attempt: number;
  /** The indexes that failed in the current attempt. */
  readonly failed: IndexSet;
}

/**
 * The number of the segment or, if the page has to end first, the numbers that a later page does not need to search.
 */
export type Search = { readonly found: number } | { readonly searched: IndexSet };

/** The search begins in the first attempt and in the latest ones, up to this many in total. */
const maxStarts = concurrentReads / 2;

/** @param searched continues an earlier search for this index. Each call searches at least one more segment. */
export async function findSegment(segments: RecordedSegments, index: number, searched: IndexSet = []): Promise<Search> {
  const { reader, numbers, attempt } = segments;
  const hasResult = (header: SegmentHeader) =>
    has(header.succeeded, index) || (header.attempt === attempt && has(header.failed, index));
  // These sets contain positions in `numbers`.
  let covered = [...rangesOf(searched)]
    .map(([start, end]) => span(positionOf(numbers, start), positionOf(numbers, end)))
    .reduce(unite, []);
  let ranges = covered.length > 0 ? [...rangesOf(covered)] : await startsOf(segments, index);
  do {
    const step = Math.ceil(concurrentReads / 2 / ranges.length);
    const wider = ranges
      .map(([start, end]) => span(Math.max(0, start - step), Math.min(numbers.length, end + step)))
      .reduce(unite);
    const added = Array.from(indexesOf(subtract(wider, covered)), (position) => numbers[position] ?? 0);
    if (added.length === 0) throw new Error(`the result of item ${index} is not in the artifact store`);

    const headers = await Promise.all(added.map((number) => reader.header(number, hasResult)));
    const found = added[headers.findIndex(hasResult)];
    if (found !== undefined) return { found };

    covered = wider;
    ranges = [...rangesOf(wider)];
  } while (!reader.isExhausted);

  return { searched: ranges.flatMap(([start, end]) => [numbers[start] ?? 0, (numbers[end - 1] ?? 0) + 1]) };
}

/** Returns an empty range at the expected position of the index in each attempt. */
function startsOf({ reader, numbers, attempt: latest, failed }: RecordedSegments, index: number) {
  const attempts = has(failed, index)
    ? [latest]
    : Array.from({ length: Math.min(latest, maxStarts) }, (_, at) => (at === 0 ? 1 : latest + 1 - at));
  return Promise.all(
    attempts.map(async (attempt): Promise<readonly [number, number]> => {
      let low = 0;
      let high = numbers.length;
      while (high - low > concurrentReads / attempts.length && !reader.isExhausted) {
        const middle = (low + high) >> 1;
        const header = await reader.header(numbers[middle] ?? 0);
        // The highest index is the better guide, because a chunk also takes the low indexes that other chunks have
        // returned.
        const end = Math.max(header.succeeded.at(-1) ?? 0, header.failed.at(-1) ?? 0);
        // The segments of an earlier Batch are searched together with the first attempt.
        const written = Math.max(1, header.attempt);
        if (written === attempt ? end <= index : written < attempt) low = middle + 1;
        else high = middle + 1;
      }

      return [(low + high) >> 1, (low + high) >> 1];
    }),
  );
}

function positionOf(numbers: Uint32Array, least: number): number {
  const position = numbers.findIndex((number) => number >= least);
  return position < 0 ? numbers.length : position;
}
