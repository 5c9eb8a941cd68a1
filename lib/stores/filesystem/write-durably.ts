import type { FileWriter } from "#files/port.ts";
import { blameStore } from "#stores/errors.ts";

/** After so many bytes the disk is set to work. Left alone, the kernel would begin only with the sync at the end. */
export const syncEveryBytes = 16 * 1024 * 1024;

/**
 * Writes all bytes and makes them durable; source, page cache and disk work at the same time. Nothing is under way when it settles.
 * @throws an error of the source unchanged, one of the volume as {@link blameStore} does
 */
export async function writeDurably(
  writer: Pick<FileWriter, "write" | "sync">,
  bytes: AsyncIterable<Uint8Array>,
): Promise<void> {
  let writing = Promise.resolve();
  let syncing = Promise.resolve();
  let unsynced = 0;
  try {
    for await (const chunk of bytes) {
      await writing;
      if (unsynced >= syncEveryBytes) {
        unsynced = 0;
        // Each one counts: the kernel tells of a lost write only once (fsync(2)).
        await syncing;
        syncing = begin(() => writer.sync());
      }
      writing = begin(() => writer.write(chunk));
      unsynced += chunk.length;
    }
    await Promise.all([writing, syncing]);
    await blameStore(() => writer.sync());
  } finally {
    await Promise.allSettled([writing, syncing]);
  }
}

function begin(call: () => Promise<void>): Promise<void> {
  const work = blameStore(call);
  work.catch(() => {}); // it is awaited later
  return work;
}
