/** Copies the results of an earlier Batch, so that a Batch that keeps them does not depend on that Batch afterwards. */

import { unpackIndexes } from "#api/batches/packed-indexes.ts";
import type { KeptResults } from "#api/kinds/chunk.ts";
import { ArtifactMissingError, type ArtifactStore } from "#stores/port.ts";
import { indexesOf } from "#util/index-set.ts";
import { filesTarget, keptAttempt, putSegment, readSegment } from "./batch-results.ts";

/** Each segment is held in memory while it is copied. */
const concurrentCopies = 4;

/** @throws ArtifactMissingError if the earlier results are not in this store; the errors of the store */
export async function copyResults(
  store: ArtifactStore,
  { batchUid: from, segments }: KeptResults,
  to: string,
  signal: AbortSignal,
): Promise<void> {
  const numbers = [...indexesOf(unpackIndexes(segments))];

  async function copySegment(number: number): Promise<void> {
    const segment = await readSegment(store, from, number, () => true);
    await putSegment(store, to, number, { ...segment, attempt: keptAttempt }, signal);

    // Only a segment whose items have kept files has this artifact.
    const opened = await store.open(store.locate(filesTarget(from, number))).catch(unlessMissing);
    if (opened === undefined) return;

    try {
      await store.put(filesTarget(to, number), opened.read(), { maxBytes: opened.sizeBytes, signal });
    } finally {
      await opened.close();
    }
  }

  while (numbers.length > 0) await Promise.all(numbers.splice(0, concurrentCopies).map(copySegment));
}

const unlessMissing = (error: unknown): Promise<undefined> =>
  error instanceof ArtifactMissingError ? Promise.resolve(undefined) : Promise.reject(error);
