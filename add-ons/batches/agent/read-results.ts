/**
 * Reads one page of a Batch's results. Only the segments in the Batch's ledger count, so a lost chunk's results are
 * never seen.
 */

import { firstSegmentOf, segmentsPerChunk } from "#api/batches/children.ts";
import { type Ledger, readLedger, unfinishedOf } from "#api/batches/ledger.ts";
import { filesPageBytes } from "#api/batches/limits.ts";
import { packIndexes, unpackIndexes } from "#api/batches/packed-indexes.ts";
import type { ResultsRequest } from "#api/batches/results-api.ts";
import type { ResultsPage } from "#api/gateway/batches.ts";
import { readAll } from "#files/bytes.ts";
import { recordedChunkOf } from "#stores/combined-names.ts";
import { ArtifactInvalidError, ArtifactMissingError, type ArtifactStore } from "#stores/port.ts";
import type { Clock } from "#system/ports.ts";
import {
  formatIndexes,
  has,
  type IndexSet,
  indexesOf,
  intersect,
  parseSelection,
  rangesOf,
  setOf,
  span,
  subtract,
  unite,
} from "#util/index-set.ts";
import { filesTarget, type ResultRange, resultRanges, type Segment, type SegmentHeader } from "./batch-results.ts";
import { readFromArchive, type SegmentRange } from "./files-index.ts";
import { findSegment, type RecordedSegments } from "./find-segment.ts";
import { concurrentReads, SegmentReader, smallSegmentBytes } from "./segment-reader.ts";

/** A page ends after the result or the segment that exceeds this size. */
const pageBytes = 1024 * 1024;
/** The number of separate segments that fit into a cursor. */
const maxListedSegments = 256;
const unlimited = 10 ** 9;

interface Source extends RecordedSegments {
  readonly ledger: Ledger;
  /** The indexes that the query selects, whether or not they have finished. */
  readonly selected: IndexSet;
  readonly selectsAll: boolean;
  readonly hasEnded: boolean;
  /** Returns the indexes in a segment whose results are current. */
  currentIn(header: SegmentHeader): IndexSet;
}

type Page = Omit<ResultsPage, "done">;

/** @throws ArtifactInvalidError if the query is invalid; the errors of the store */
export async function readResults(
  store: ArtifactStore,
  request: ResultsRequest,
  clock: Pick<Clock, "monotonic">,
): Promise<ResultsPage> {
  const { uid, attempt, completions, hasEnded, query } = request;
  const ledger = readLedger(request.ledger, completions);
  if (query.files !== undefined) return readFiles(store, uid, ledger, query.files);

  const allIndexes = span(0, completions);
  const selection = query.indexes === undefined ? allIndexes : parseSelection(query.indexes);
  if (selection === undefined || subtract(selection, allIndexes).length > 0) {
    throw new ArtifactInvalidError(`indexes must be numbers or ranges from 0 to ${completions - 1}, such as 0-4,7`);
  }

  const source: Source = {
    ledger,
    hasEnded,
    attempt,
    failed: ledger.failed,
    numbers: Uint32Array.from(indexesOf(ledger.segments)),
    selectsAll: query.failed !== "true" && query.indexes === undefined,
    selected: query.failed === "true" ? intersect(selection, unite(ledger.failed, unfinishedOf(ledger))) : selection,
    currentIn: (header) => (header.attempt === attempt ? unite(header.succeeded, header.failed) : header.succeeded),
    reader: new SegmentReader(store, uid, clock),
  };
  const page = await (query.order === "finished" ? asFinished : inOrder)(source, query.cursor);
  return { ...page, done: hasEnded && !page.more };
}

async function readFiles(store: ArtifactStore, batchUid: string, ledger: Ledger, files: string): Promise<ResultsPage> {
  const [segment = 0, page = 0] = files.split(".").map(Number);
  if (!has(ledger.segments, segment)) throw new ArtifactInvalidError(`files: the Batch has no segment ${segment}`);

  const range = { batchUid, segment, start: page * filesPageBytes, end: (page + 1) * filesPageBytes };
  const chunk = recordedChunkOf(ledger);
  const bytes =
    (await unlessMissing(readFromSegment(store, range))) ??
    (chunk === undefined ? undefined : await unlessMissing(readFromArchive(store, { ...range, chunk })));
  if (bytes === undefined) {
    throw new ArtifactInvalidError(
      `the files of segment ${segment} are not in the artifact store; if they have expired or were deleted, run the items again`,
    );
  }

  if (bytes.length === 0) throw new ArtifactInvalidError(`files: segment ${segment} has no page ${page}`);
  return { results: "", cursor: "", more: false, done: false, data: bytes.toString("base64") };
}

async function readFromSegment(store: ArtifactStore, range: Omit<SegmentRange, "chunk">): Promise<Buffer> {
  const opened = await store.open(store.locate(filesTarget(range.batchUid, range.segment)));
  try {
    const end = Math.min(range.end, opened.sizeBytes);
    return range.start < end ? await readAll(opened.read(range.start, end)) : Buffer.alloc(0);
  } finally {
    await opened.close();
  }
}

const unlessMissing = <T>(reading: Promise<T>): Promise<T | undefined> =>
  reading.catch((error: unknown) => (error instanceof ArtifactMissingError ? undefined : Promise.reject(error)));

const badCursor = () => new ArtifactInvalidError("cursor is not valid; use the cursor of a page with the same order");

/** Returns the numbers of the segments that may still be recorded. */
function expectedSegments({ chunks, nextChunk }: Ledger): IndexSet {
  const active = chunks.map(({ number }) => span(firstSegmentOf(number), firstSegmentOf(number) + segmentsPerChunk));
  return active.reduce(unite, span(firstSegmentOf(nextChunk), unlimited));
}

function segmentsInCursor(packed: string | undefined): IndexSet {
  try {
    return unpackIndexes(packed);
  } catch {
    throw badCursor();
  }
}

/**
 * Returns the segments that can have selected results. If finding them takes more than one page, returns all segments.
 */
async function selectedSegments(source: Source): Promise<IndexSet> {
  const { ledger, selected, selectsAll, reader } = source;
  const allIndexes = span(0, unlimited);
  if (selectsAll) return allIndexes;

  const numbers: number[] = [];
  for (let left = subtract(selected, unfinishedOf(ledger)); left[0] !== undefined; ) {
    if (reader.isExhausted || numbers.length >= maxListedSegments) return allIndexes;

    const search = await findSegment(source, left[0]);
    if (!("found" in search)) return allIndexes;

    numbers.push(search.found);
    left = subtract(left, source.currentIn(await reader.header(search.found)));
  }

  return unite(setOf(numbers.sort((a, b) => a - b)), expectedSegments(ledger));
}

/** The cursor is the set of segments that the reader still has to see. */
async function asFinished(source: Source, cursor: string | undefined): Promise<Page> {
  const { ledger, selected, reader } = source;
  let unread = cursor === undefined ? await selectedSegments(source) : segmentsInCursor(cursor);
  const numbers = [...indexesOf(intersect(unread, ledger.segments))];
  const wantedIn = (header: SegmentHeader) => intersect(source.currentIn(header), selected);
  let results = "";
  for (const [position, number] of numbers.entries()) {
    // Reading ahead helps if the segments are small or not selected. A large segment would be opened twice.
    if (position % concurrentReads === 1 && results.length < position * smallSegmentBytes) {
      await Promise.all(numbers.slice(position, position + concurrentReads).map((next) => reader.header(next)));
    }

    const wanted = wantedIn(await reader.header(number, (header) => wantedIn(header).length > 0));
    if (wanted.length > 0) {
      for (const { lines } of resultRanges(await reader.segment(number), wanted)) results += lines.toString();
    }

    unread = subtract(unread, span(number, number + 1));
    if (results.length > pageBytes || reader.isExhausted) break;
  }

  const left = intersect(unread, ledger.segments);
  // Segments that will never be recorded are dropped only up to the next unread segment, so that the cursor has few
  // ranges.
  const next = intersect(unread, unite(expectedSegments(ledger), span(left[0] ?? unlimited, unlimited)));
  return { results, cursor: packIndexes(next), more: left.length > 0 };
}

/**
 * The cursor is `INDEX.0`, with the next index. The second part is unused, but agents of 0.6.0 require it during a
 * rolling upgrade. If a page ends before it has found its first result, a third part lists the segments that it has
 * searched.
 */
async function inOrder(source: Source, cursor = "0.0"): Promise<Page> {
  const { ledger, selected, hasEnded, reader } = source;
  const { next, searched } = parseOrderedCursor(cursor);
  const rest = intersect(selected, span(next, unlimited));
  const unfinished = unfinishedOf(ledger);
  const blocked = hasEnded ? unlimited : (intersect(rest, unfinished)[0] ?? unlimited);
  const ready = intersect(subtract(rest, unfinished), span(0, blocked));
  const loaded = new Map<number, ResultRange>();
  const loadRanges = (segment: Segment, index: number): void => {
    const wanted = intersect(intersect(source.currentIn(segment), ready), span(index, unlimited));
    for (const range of resultRanges(segment, wanted)) loaded.set(range.start, range);
  };

  let results = "";
  let after = next;
  pages: for (const [start, end] of rangesOf(ready)) {
    for (let index = start; index < end; index = after) {
      if (!loaded.has(index)) {
        if (isPageFull(results, reader)) break pages;

        const search = await findSegment(source, index, index === next ? searched : []);
        if ("searched" in search) {
          // This search had only the rest of the page's time, so it may have started far from the segment.
          if (results !== "") break pages;
          return { results, cursor: `${index}.0.${formatIndexes(search.searched)}`, more: true };
        }

        loadRanges(await reader.segment(search.found), index);
      }

      const range = loaded.get(index) as ResultRange;
      results += range.lines.toString();
      after = range.end;
    }
  }

  return { results, cursor: `${after}.0`, more: (ready.at(-1) ?? 0) > after };
}

function parseOrderedCursor(cursor: string): { next: number; searched: IndexSet } {
  const [, digits, packed] = /^(\d{1,9})\.\d{1,9}(?:\.([\d,-]{1,200}))?$/.exec(cursor) ?? [];
  if (digits === undefined) throw badCursor();
  return { next: Number(digits), searched: segmentsInCursor(packed) };
}

const isPageFull = (results: string, reader: SegmentReader): boolean =>
  results.length > pageBytes || (results !== "" && reader.isExhausted);
