/**
 * Keeps the results of a Batch in an artifact store, as the artifacts of a Run whose UID is derived from the Batch's
 * UID. Each artifact is a segment: a line with its indexes, followed by one line for each result, in the order of the
 * indexes. If the Batch keeps files, a second artifact has the concatenated contents of the files that the segment's
 * results list.
 */

import { batchEntry } from "#api/batches/children.ts";
import { packIndexes, unpackIndexes } from "#api/batches/packed-indexes.ts";
import type { ArtifactStore, ArtifactTarget } from "#stores/port.ts";
import { type IndexSet, indexesOf, intersect, rangesOf, unite } from "#util/index-set.ts";

export interface SegmentHeader {
  /** The attempt of the Batch. A later attempt replaces the failed results. */
  readonly attempt: number;
  readonly succeeded: IndexSet;
  readonly failed: IndexSet;
}

/** The `attempt` of a segment that was copied from an earlier Batch. Every real attempt replaces its failed results. */
export const keptAttempt = 0;

export interface Segment extends SegmentHeader {
  /** One line for each index, in ascending order. Each line ends with a newline. */
  readonly lines: Buffer;
}

const segmentTarget = (batchUid: string, number: number): ArtifactTarget => ({
  runUid: batchEntry(batchUid),
  name: `${number}.jsonl`,
});

export const filesTarget = (batchUid: string, segment: number): ArtifactTarget => ({
  runUid: batchEntry(batchUid),
  name: `${segment}.files`,
});

/** The number keeps a chunk that was given up from replacing the recorded artifacts. */
export const combinedTarget = (batchUid: string, chunk: number, name: string): ArtifactTarget => ({
  runUid: batchEntry(batchUid),
  name: `${chunk}.combined.${name}`,
});

export async function putSegment(
  store: ArtifactStore,
  batchUid: string,
  number: number,
  { attempt, succeeded, failed, lines }: Segment,
  signal?: AbortSignal,
): Promise<void> {
  const header = JSON.stringify({ attempt, succeeded: packIndexes(succeeded), failed: packIndexes(failed) });
  async function* bytes() {
    yield* [Buffer.from(`${header}\n`), lines.subarray(0, -1)];
  }

  const maxBytes = header.length + lines.length;
  await store.put(segmentTarget(batchUid, number), bytes(), { maxBytes, ...(signal && { signal }) });
}

/** Reads a segment. Its lines are empty unless `needsLines` returns true for its header. */
export async function readSegment(
  store: ArtifactStore,
  batchUid: string,
  number: number,
  needsLines: (header: SegmentHeader, sizeBytes: number) => boolean,
): Promise<Segment> {
  const opened = await store.open(store.locate(segmentTarget(batchUid, number)));
  const parts: Uint8Array[] = [];
  let header: SegmentHeader | undefined;
  try {
    for await (const bytes of opened.read()) {
      parts.push(bytes);
      if (header !== undefined || !bytes.includes(0x0a)) continue;

      const { attempt, succeeded, failed } = JSON.parse(Buffer.concat(parts).toString().split("\n", 1)[0] ?? "");
      header = { attempt, succeeded: unpackIndexes(succeeded), failed: unpackIndexes(failed) };
      if (!needsLines(header, opened.sizeBytes)) return { ...header, lines: Buffer.alloc(0) };
    }
  } finally {
    await opened.close();
  }

  if (header === undefined) throw new Error(`segment ${number} of the results is damaged`);

  const bytes = Buffer.concat([...parts, Buffer.from("\n")]);
  return { ...header, lines: bytes.subarray(bytes.indexOf(0x0a) + 1) };
}

/** The lines of consecutive indexes, each with its newline. */
export interface ResultRange {
  readonly start: number;
  /** The index after the last. */
  readonly end: number;
  readonly lines: Buffer;
}

/** Yields the results of a segment that are in `wanted`, in ascending order. */
export function* resultRanges({ succeeded, failed, lines }: Segment, wanted: IndexSet): Generator<ResultRange> {
  const finishedIndexes = unite(succeeded, failed);
  const indexes = indexesOf(finishedIndexes);
  let next = indexes.next().value;
  let offset = 0;
  const skipTo = (index: number) => {
    for (; next !== undefined && next < index; next = indexes.next().value) {
      offset = lines.indexOf(0x0a, offset) + 1;
      if (offset === 0) throw new Error("a segment of the results is damaged");
    }

    return offset;
  };

  for (const [start, end] of rangesOf(intersect(finishedIndexes, wanted))) {
    yield { start, end, lines: lines.subarray(skipTo(start), skipTo(end)) };
  }
}
