/**
 * Keeps the results of a Batch in an artifact store, as the artifacts of a Run whose UID is derived from the Batch's UID. Each
 * artifact is a segment: a line with its indexes, followed by one line for each result, in the order of the indexes.
 */
import type { IndexSet } from "#api/index-set.ts";
import { packIndexes, unpackIndexes } from "#api/packed-indexes.ts";
import type { ArtifactStore, ArtifactTarget } from "#stores/port.ts";
import { only } from "#stores/streams.ts";

export interface SegmentHeader {
  /** The attempt of the Batch. A later attempt replaces the failed results. */
  readonly attempt: number;
  readonly succeeded: IndexSet;
  readonly failed: IndexSet;
}

export interface Segment extends SegmentHeader {
  readonly lines: readonly string[];
}

export const batchEntry = (batchUid: string): string => `batch-${batchUid}`;

const targetOf = (batchUid: string, number: number): ArtifactTarget => ({
  runUid: batchEntry(batchUid),
  name: `${number}.jsonl`,
});

export async function putSegment(
  store: ArtifactStore,
  batchUid: string,
  number: number,
  { attempt, succeeded, failed, lines }: Segment,
  signal?: AbortSignal,
): Promise<void> {
  const header = JSON.stringify({ attempt, succeeded: packIndexes(succeeded), failed: packIndexes(failed) });
  const bytes = Buffer.from(`${header}\n${lines.join("\n")}`);
  await store.put(targetOf(batchUid, number), only(bytes), { maxBytes: bytes.length, ...(signal && { signal }) });
}

/** Reads a segment. Its lines are empty unless `needsLines` returns true for its header. */
export async function readSegment(
  store: ArtifactStore,
  batchUid: string,
  number: number,
  needsLines: (header: SegmentHeader) => boolean,
): Promise<Segment> {
  const opened = await store.open(store.locate(targetOf(batchUid, number)));
  const parts: Uint8Array[] = [];
  const linesRead = () => Buffer.concat(parts).toString().split("\n");
  let header: SegmentHeader | undefined;
  try {
    for await (const bytes of opened.read()) {
      parts.push(bytes);
      if (header !== undefined || !bytes.includes(0x0a)) continue;
      const { attempt, succeeded, failed } = JSON.parse(linesRead()[0] ?? "");
      header = { attempt, succeeded: unpackIndexes(succeeded), failed: unpackIndexes(failed) };
      if (!needsLines(header)) return { ...header, lines: [] };
    }
  } finally {
    await opened.close();
  }
  if (header === undefined) throw new Error(`segment ${number} of the results is damaged`);
  return { ...header, lines: linesRead().slice(1) };
}
