/** Reads one page of a Batch's results. Only the segments in the Batch's ledger count, so a lost chunk's results are never seen. */
import { type Ledger, readLedger, unfinishedOf } from "#api/batch-ledger.ts";
import { firstSegmentOf, segmentsPerChunk } from "#api/batches.ts";
import type { ResultsPage } from "#api/gateway/batches.ts";
import {
  has,
  type IndexSet,
  indexesOf,
  intersect,
  parseSelection,
  rangesOf,
  span,
  subtract,
  unite,
} from "#api/index-set.ts";
import { packIndexes, unpackIndexes } from "#api/packed-indexes.ts";
import type { ResultsRequest } from "#api/results-api.ts";
import {
  type ResultRange,
  readSegment,
  resultRanges,
  type Segment,
  type SegmentHeader,
} from "#stores/batch-results.ts";
import { ArtifactInvalidError, type ArtifactStore } from "#stores/port.ts";

/** A page ends after the result or the segment that exceeds this size. */
const pageBytes = 1024 * 1024;
/** Limits the memory and the time of one request. */
const maxLoadedBytes = 16 * 1024 * 1024;
const maxSegments = 256;
const unlimited = 10 ** 9;

interface Source {
  readonly ledger: Ledger;
  /** The indexes that the query selects, whether or not they have finished. */
  readonly selected: IndexSet;
  readonly hasEnded: boolean;
  /** Returns the indexes in a segment whose results are current. */
  currentIn(header: SegmentHeader): IndexSet;
  read(number: number, needsLines: (header: SegmentHeader) => boolean): Promise<Segment>;
}

type Page = Omit<ResultsPage, "done">;

/** @throws ArtifactInvalidError if the query is invalid; the errors of the store */
export async function readResults(store: ArtifactStore, request: ResultsRequest): Promise<ResultsPage> {
  const { uid, attempt, completions, hasEnded, query } = request;
  const ledger = readLedger(request.ledger, completions);
  const all = span(0, completions);
  const chosen = query.indexes === undefined ? all : parseSelection(query.indexes);
  if (chosen === undefined || subtract(chosen, all).length > 0) {
    throw new ArtifactInvalidError(`indexes must be numbers or ranges from 0 to ${completions - 1}, such as 0-4,7`);
  }
  const source: Source = {
    ledger,
    hasEnded,
    selected: query.failed === "true" ? intersect(chosen, unite(ledger.failed, unfinishedOf(ledger))) : chosen,
    currentIn: (header) => (header.attempt === attempt ? unite(header.succeeded, header.failed) : header.succeeded),
    read: (number, needsLines) => readSegment(store, uid, number, needsLines),
  };
  const page = await (query.order === "finished" ? asFinished : inOrder)(source, query.cursor);
  return { ...page, done: hasEnded && !page.more };
}

const badCursor = () => new ArtifactInvalidError("cursor is not valid; use the cursor of a page with the same order");

/** Returns the numbers of the segments that may still be recorded. */
function expectedSegments({ chunks, nextChunk }: Ledger): IndexSet {
  const active = chunks.map(({ number }) => span(firstSegmentOf(number), firstSegmentOf(number) + segmentsPerChunk));
  return active.reduce(unite, span(firstSegmentOf(nextChunk), unlimited));
}

/** The cursor is the set of segments that the reader still has to see. */
async function asFinished(source: Source, cursor: string | undefined): Promise<Page> {
  const { ledger, selected } = source;
  let unread: IndexSet;
  try {
    unread = cursor === undefined ? span(0, unlimited) : unpackIndexes(cursor);
  } catch {
    throw badCursor();
  }
  let [results, count] = ["", 0];
  for (const number of indexesOf(intersect(unread, ledger.segments))) {
    if (results.length > pageBytes || ++count > maxSegments) break;
    let wanted: IndexSet = [];
    const segment = await source.read(number, (header) => {
      wanted = intersect(source.currentIn(header), selected);
      return wanted.length > 0;
    });
    for (const { lines } of resultRanges(segment, wanted)) results += lines.toString();
    unread = subtract(unread, span(number, number + 1));
  }
  const left = intersect(unread, ledger.segments);
  // Segments that will never be recorded are dropped only up to the next unread segment, so that the cursor has few ranges.
  const next = intersect(unread, unite(expectedSegments(ledger), span(left[0] ?? unlimited, unlimited)));
  return { results, cursor: packIndexes(next), more: left.length > 0 };
}

/** The cursor is the next index, and the first segment that can have this index or a later one. */
async function inOrder(source: Source, cursor = "0.0"): Promise<Page> {
  const { ledger, selected, hasEnded } = source;
  const [next, first] = /^(\d{1,9})\.(\d{1,9})$/.exec(cursor)?.slice(1).map(Number) ?? [];
  if (next === undefined || first === undefined) throw badCursor();
  const rest = intersect(selected, span(next, unlimited));
  const unfinished = unfinishedOf(ledger);
  const blocked = hasEnded ? unlimited : (intersect(rest, unfinished)[0] ?? unlimited);
  const ready = intersect(subtract(rest, unfinished), span(0, blocked));
  const numbers = indexesOf(intersect(ledger.segments, span(first, unlimited)));
  const scanned: { readonly number: number; readonly indexes: IndexSet }[] = [];
  const loaded = new Map<number, ResultRange>();
  let [results, loadedBytes, after, loads] = ["", 0, next, 0];

  /** Loads the segment that has this index, and returns the range that starts with it. */
  async function load(index: number): Promise<ResultRange> {
    for (let number = scanned.find(({ indexes }) => has(indexes, index))?.number; ; number = undefined) {
      const found = number ?? numbers.next().value;
      if (found === undefined) throw new Error(`the result of item ${index} is not in the artifact store`);
      const segment = await source.read(found, (header) => has(source.currentIn(header), index));
      const indexes = source.currentIn(segment);
      if (number === undefined) scanned.push({ number: found, indexes });
      if (!has(indexes, index)) continue;
      loadedBytes += segment.lines.length;
      const wanted = intersect(intersect(indexes, ready), span(index, unlimited));
      for (const range of resultRanges(segment, wanted)) loaded.set(range.start, range);
      return loaded.get(index) as ResultRange;
    }
  }

  pages: for (const [start, end] of rangesOf(ready)) {
    for (let index = start; index < end; index = after) {
      const isFull = results.length > pageBytes || loadedBytes > maxLoadedBytes || loads >= maxSegments;
      if (!loaded.has(index) && isFull) break pages;
      if (!loaded.has(index)) loads++;
      const range = loaded.get(index) ?? (await load(index));
      results += range.lines.toString();
      after = range.end;
    }
  }
  const stillNeeded = scanned.find(({ indexes }) => (indexes.at(-1) ?? 0) > after)?.number;
  const afterScanned = scanned.length === 0 ? first : (scanned.at(-1)?.number ?? 0) + 1;
  const nextFirst = Math.min(stillNeeded ?? afterScanned, expectedSegments(ledger)[0] ?? 0);
  return { results, cursor: `${after}.${nextFirst}`, more: (ready.at(-1) ?? 0) > after };
}
