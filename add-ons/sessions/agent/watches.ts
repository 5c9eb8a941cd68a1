import { sessionChunkBytes } from "#api/sessions/api.ts";
import type { FileEvent } from "#api/sessions/files.ts";
import { type Files, FilesError, isFilesError } from "#files/port.ts";
import { type Clock, sleep } from "#system/ports.ts";
import { changesIn, droppedIn, type FileTree, readTree, type TreeOptions } from "./file-tree.ts";
import type { Operation } from "./operation.ts";
import { InvalidOperationError } from "./paths.ts";

const maxWatches = 8;
const minPauseMs = 100;
/** The watches of a session together pause this many times as long as they read. */
const pauseFactor = 4;
/**
 * File times advance in steps of up to 10 ms. Waiting this long before a report ensures that a write which reacts to
 * the report gets a later time than the one that was read.
 */
const timeStepMs = 20;
/** A watch ends when it has had no client for between one and two of these periods. */
const abandonedMs = 15_000;

type Print = (data: Uint8Array) => Promise<void>;

/** A watch that reads its directory only when a client asks for the changes. */
interface Watcher {
  readonly directory: string;
  readonly options: TreeOptions;
  /** The state at the last request. It is a promise, so that concurrent requests do not report a change twice. */
  tree: Promise<FileTree | undefined>;
}

/**
 * Watches directories by reading them repeatedly. inotify is not an option: under gVisor it does not report the writes
 * of another container, and its limits are shared by all Pods on a node.
 */
export class Watches {
  readonly #files: Files;
  readonly #clock: Clock;
  readonly #watchers = new Map<string, Watcher>();
  #count = 0;

  constructor(files: Files, clock: Clock) {
    this.#files = files;
    this.#clock = clock;
  }

  /**
   * Prints JSON arrays of events until it fails or the signal is aborted. The first array means that the watch is
   * ready.
   */
  async watch(
    operation: Operation,
    directory: string,
    options: TreeOptions,
    print: Print,
    signal: AbortSignal,
  ): Promise<never> {
    this.#checkLimit();
    this.#count++;
    const ended = new AbortController();
    void this.#stopWhenAbandoned(operation, ended.signal);
    try {
      return await this.#poll(directory, options, print, signal);
    } finally {
      ended.abort();
      this.#count--;
    }
  }

  /** Records the state of a directory, with which the next {@link read} compares it. */
  async create(id: string, directory: string, options: TreeOptions, signal: AbortSignal): Promise<void> {
    this.#checkLimit();
    const tree = readTree(this.#files, directory, options, signal);
    this.#watchers.set(id, { directory, options, tree });
    await tree.catch((error: unknown) => {
      this.#watchers.delete(id);
      throw error;
    });
    await sleep(this.#clock, timeStepMs, signal);
  }

  /** Prints JSON arrays of the changes since the last call. If the directory was removed, so were its entries. */
  async read(id: string, print: Print, signal: AbortSignal): Promise<void> {
    const watcher = this.#watcher(id);
    const before = watcher.tree;
    const after = before
      .then(() => readTree(this.#files, watcher.directory, watcher.options, signal))
      .catch((error: unknown) => (isFilesError(error, "Missing") ? undefined : Promise.reject(error)));
    watcher.tree = after.catch(() => before);
    const tree = await after;
    await sleep(this.#clock, timeStepMs, signal);
    await printEvents(changesIn(await before, tree), print);
  }

  remove(id: string): void {
    this.#watcher(id);
    this.#watchers.delete(id);
  }

  #watcher(id: string): Watcher {
    const watcher = this.#watchers.get(id);
    if (watcher !== undefined) return watcher;
    throw new FilesError("Missing", id, `watcher ${id} not found; it was removed, or the session was restarted`);
  }

  #checkLimit(): void {
    if (this.#count + this.#watchers.size < maxWatches) return;
    throw new InvalidOperationError(
      `the session already has ${maxWatches} watches; close one, or watch a parent directory recursively`,
    );
  }

  async #poll(directory: string, options: TreeOptions, print: Print, signal: AbortSignal): Promise<never> {
    const clock = this.#clock;
    let readingMs = 0;
    const read = async () => {
      const start = clock.monotonic();
      const tree = await readTree(this.#files, directory, options, signal);
      readingMs = clock.monotonic() - start;
      await sleep(clock, timeStepMs, signal);
      return tree;
    };

    let tree = await read();
    await print(Buffer.from("[]"));
    await printEvents(droppedIn(tree), print);
    for (;;) {
      await sleep(clock, Math.max(minPauseMs, readingMs * pauseFactor * this.#count), signal);
      const before = tree;
      tree = await read().catch(async (error: unknown) => {
        if (isFilesError(error, "Missing")) await printEvents(changesIn(before, undefined), print);
        throw error;
      });
      await printEvents(changesIn(before, tree), print);
    }
  }

  async #stopWhenAbandoned(operation: Operation, ended: AbortSignal): Promise<void> {
    for (let missed = 0; missed < 2; missed = operation.hasReaders ? 0 : missed + 1) {
      await sleep(this.#clock, abandonedMs, ended);
      if (ended.aborted) return;
    }

    operation.send({ type: "STOP", cause: "cancelled" });
  }
}

/** Each chunk of output is a whole array, so a client can continue after a chunk that it missed. */
async function printEvents(events: Iterable<FileEvent>, print: Print): Promise<void> {
  let batch: string[] = [];
  let bytes = 1;
  const flush = () => print(Buffer.from(`[${batch.join()}]`));
  for (const event of events) {
    const json = JSON.stringify(event);
    const size = Buffer.byteLength(json) + 1;
    if (bytes + size > sessionChunkBytes) {
      await flush();
      batch = [];
      bytes = 1;
    }

    batch.push(json);
    bytes += size;
  }

  if (batch.length > 0) await flush();
}
