import type { SessionFile, SessionResult } from "#api/sessions/api.ts";
import { decodeName } from "#files/names.ts";
import type { Entry, Files } from "#files/port.ts";
import type { Clock } from "#system/ports.ts";
import { partitionPoint } from "#util/partition-point.ts";
import { timestamp } from "#util/time.ts";

/** The most entries that a directory can have to be listed or copied. */
export const maxDirectoryEntries = 100_000;
const defaultPageEntries = 100;
/** Keeps a page well below the size limit of a message, however long its names are. */
const maxPageBytes = 512 * 1024;
/** How long the names of an unfinished listing are kept. */
const snapshotMs = 60_000;
/** The most names, and the most directories, that the unfinished listings of one session keep together. */
const maxKeptNames = 2 * maxDirectoryEntries;
const maxSnapshots = 64;

interface Snapshot {
  /** Sorted results of {@link keyOf}. */
  readonly keys: readonly string[];
  readonly cancelExpiry: () => void;
}

/**
 * Lists directories page by page. The first page reads and sorts the names, and the following pages reuse them, so the
 * cost of a whole listing is linear. A page whose snapshot is no longer kept reads the names again.
 */
export class Listings {
  readonly #files: Files;
  readonly #clock: Clock;
  readonly #shutdownSignal: AbortSignal;
  readonly #snapshots = new Map<string, Snapshot>();

  constructor(files: Files, clock: Clock, shutdownSignal: AbortSignal) {
    this.#files = files;
    this.#clock = clock;
    this.#shutdownSignal = shutdownSignal;
    shutdownSignal.addEventListener("abort", () => {
      for (const directory of this.#snapshots.keys()) this.#drop(directory);
    });
  }

  /** @param after the `next` of the previous page, or any name */
  async page(directory: string, limit = defaultPageEntries, after = ""): Promise<SessionResult> {
    const kept = after === "" ? undefined : this.#snapshots.get(directory)?.keys;
    const keys = kept ?? (await this.#files.rawNames(directory, maxDirectoryEntries)).map(keyOf).sort();
    const files: SessionFile[] = [];
    let position = positionAfter(keys, after);
    let bytes = 0;
    // Entries may have been deleted since the snapshot, so one batch may not fill the page.
    while (position < keys.length && files.length < limit && bytes < maxPageBytes) {
      const batch = keys.slice(position, position + limit - files.length);
      for (const entry of await this.#files.entries(directory, batch.map(rawNameOf))) {
        if (bytes >= maxPageBytes) break;

        position++;
        if (entry === undefined) continue;

        const file = await describeFile(this.#files, directory, entry);
        bytes += Buffer.byteLength(JSON.stringify(file));
        files.push(file);
      }
    }

    if (position === keys.length) {
      this.#drop(directory);
      return { files };
    }

    if (kept === undefined) this.#keep(directory, keys);
    return { files, next: Buffer.from(keys[position - 1] ?? "", "latin1").toString() };
  }

  #keep(directory: string, keys: readonly string[]): void {
    if (this.#shutdownSignal.aborted) return;

    this.#drop(directory);
    this.#snapshots.set(directory, { keys, cancelExpiry: this.#clock.after(snapshotMs, () => this.#drop(directory)) });
    let names = [...this.#snapshots.values()].reduce((sum, snapshot) => sum + snapshot.keys.length, 0);
    for (const [oldest, snapshot] of this.#snapshots) {
      if (names <= maxKeptNames && this.#snapshots.size <= maxSnapshots) break;

      names -= snapshot.keys.length;
      this.#drop(oldest);
    }
  }

  #drop(directory: string): void {
    this.#snapshots.get(directory)?.cancelExpiry();
    this.#snapshots.delete(directory);
  }
}

/** Returns an entry of a directory as clients see it. */
export async function describeFile(files: Files, directory: string, entry: Entry): Promise<SessionFile> {
  const { name, kind, sizeBytes, mode, modifiedAt, uid, gid, validName } = entry;
  const target = kind === "Symlink" && validName ? await files.readLink(`${directory}/${name}`) : undefined;
  return {
    ...{ name, kind, sizeBytes, mode, uid, gid },
    modifiedAt: timestamp(modifiedAt),
    ...(target !== undefined && { target }),
    ...(!validName && { validName }),
  };
}

const latin1 = (text: string): string => Buffer.from(text).toString("latin1");

/**
 * Returns the sort key of a name: the bytes of the name that the client sees. Several names that are not UTF-8 can look
 * the same to the client, so their keys end with a NUL and the real bytes in hexadecimal.
 */
function keyOf(rawName: string): string {
  if (!/[\x80-\xff]/.test(rawName)) return rawName;

  const bytes = Buffer.from(rawName, "latin1");
  const { name } = decodeName(bytes);
  return name.includes("\uFFFD") ? `${latin1(name)}\0${bytes.toString("hex")}` : rawName;
}

function rawNameOf(key: string): string {
  const [, hex] = key.split("\0");
  return hex === undefined ? key : Buffer.from(hex, "hex").toString("latin1");
}

function positionAfter(keys: readonly string[], after: string): number {
  // A client that sends a plain name continues after every entry with that name. "g" sorts after all hexadecimal
  // digits.
  const cursor = latin1(after.includes("\0") ? after : `${after}\0g`);
  return partitionPoint(keys, (key) => key <= cursor);
}
