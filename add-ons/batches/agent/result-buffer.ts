import { type IndexSet, setOf, subtract } from "#util/index-set.ts";

/** The lines of consecutive indexes, as a range of the buffer. */
interface Piece {
  readonly start: number;
  end: number;
  readonly from: number;
  to: number;
}

/**
 * Collects the results of a segment. They are kept as bytes, because an object for each item would survive until a full
 * garbage collection, and the agent's memory would then grow with the size of the Batch.
 */
export class ResultBuffer {
  #bytes = Buffer.alloc(0);
  #size = 0;
  readonly #pieces: Piece[] = [];
  readonly #failed: number[] = [];

  /** The size of the results in bytes. */
  get size(): number {
    return this.#size;
  }

  /** Each index can be added once, in any order. */
  add(index: number, hasFailed: boolean, line: string): void {
    const from = this.#size;
    this.#size += Buffer.byteLength(line) + 1;
    if (this.#size > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * this.#size);

    this.#bytes[from + this.#bytes.write(line, from)] = 0x0a;
    const last = this.#pieces.at(-1);
    if (last?.end === index) {
      last.end = index + 1;
      last.to = this.#size;
    } else this.#pieces.push({ start: index, end: index + 1, from, to: this.#size });
    if (hasFailed) this.#failed.push(index);
  }

  /** Returns the results in the order of their indexes. */
  contents(): { readonly succeeded: IndexSet; readonly failed: IndexSet; readonly lines: Buffer } {
    const pieces = this.#pieces.toSorted((a, b) => a.start - b.start);
    const allIndexes: number[] = [];
    for (const { start, end } of pieces) {
      if (allIndexes.at(-1) === start) allIndexes[allIndexes.length - 1] = end;
      else allIndexes.push(start, end);
    }

    const failed = setOf(this.#failed.toSorted((a, b) => a - b));
    const ranges = pieces.map(({ from, to }) => this.#bytes.subarray(from, to));
    const lines = ranges.length === 1 ? (ranges[0] as Buffer) : Buffer.concat(ranges);
    return { succeeded: subtract(allIndexes, failed), failed, lines };
  }
}
