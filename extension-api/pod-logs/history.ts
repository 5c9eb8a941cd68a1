import { type StoredAt, secondOf } from "./position.ts";
import { PositionFilter } from "./position-filter.ts";
import { NoSuchLogError, type StoredRange } from "./source.ts";
import { type StoredLine, StoredLines } from "./stored-lines.ts";

/** {@link openStored} for one Pod. */
export type OpenStored = (range: StoredRange) => Promise<AsyncIterable<Buffer>>;

/**
 * Reads what the node still has of an agent's log, from a position to the current end: first the previous container
 * instance, then the current one. The node has deleted the logs of older instances.
 */
export class History {
  readonly #open: OpenStored;
  readonly #from: StoredAt | undefined;
  readonly #restarted: boolean;
  readonly #after: PositionFilter;

  /** @param restarted whether the container has a previous instance */
  constructor(open: OpenStored, from: StoredAt | undefined, restarted: boolean) {
    this.#open = open;
    this.#from = from;
    this.#restarted = restarted;
    this.#after = new PositionFilter(from);
  }

  /** Whether the position was reached. */
  get passed(): boolean {
    return this.#after.passed;
  }

  /** Whether nothing is missing between the position and the first line that {@link read} returned. */
  get exact(): boolean {
    return this.#after.exact;
  }

  /** Yields records as they arrive. An empty list means that only other lines were read. */
  async *read(): AsyncGenerator<readonly StoredLine[]> {
    let last = this.#from;
    for (const previous of this.#restarted ? [true, false] : [false]) {
      // While a container is waiting to restart, both are the same log.
      const after = this.#after.passed ? new PositionFilter(last) : this.#after;
      for await (const lines of stored(this.#open, { previous, sinceTime: this.#from && secondOf(this.#from) })) {
        last = lines.at(-1) ?? last;
        yield after.take(lines);
      }
    }
  }
}

/** A response that is not read to its end closes its connection, and a new one costs more than this many bytes. */
const maxDiscardedBytes = 256 * 1024;

/** Yields the records of one log, or nothing if the log does not exist. */
export async function* stored(open: OpenStored, range: StoredRange): AsyncGenerator<readonly StoredLine[]> {
  const lines = new StoredLines();
  const pieces = (await unlessMissing(open(range)))[Symbol.asyncIterator]();
  try {
    for (let next = await pieces.next(); !next.done; next = await pieces.next()) yield lines.push(next.value);
  } finally {
    await discardRest(pieces).catch(() => {}); // the reader has everything that it needs
  }
}

async function discardRest(pieces: AsyncIterator<Buffer>): Promise<void> {
  for (let bytes = 0; bytes < maxDiscardedBytes; ) {
    const next = await pieces.next();
    if (next.done) return;

    bytes += next.value.length;
  }

  await pieces.return?.();
}

export async function unlessMissing(opening: Promise<AsyncIterable<Buffer>>): Promise<AsyncIterable<Buffer>> {
  try {
    return await opening;
  } catch (error) {
    if (error instanceof NoSuchLogError) return none();
    throw error;
  }
}

async function* none(): AsyncGenerator<Buffer> {}
