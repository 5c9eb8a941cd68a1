import TinyQueue from "tinyqueue";

interface Position {
  readonly key: string;
  readonly due: number;
}

const byDue = (a: Position, b: Position): number => a.due - b.due;

/**
 * A set of keys, each with a due time. Setting, deleting and taking are O(log n). Outdated heap entries are skipped
 * instead of being searched for.
 */
export class DueSet {
  readonly #due = new Map<string, number>();
  #heap = new TinyQueue<Position>([], byDue);

  get size(): number {
    return this.#due.size;
  }

  get(key: string): number | undefined {
    return this.#due.get(key);
  }

  /** Sets the due time of a key, which may be earlier or later than before. */
  set(key: string, due: number): void {
    if (this.#due.get(key) === due) return;

    this.#due.set(key, due);
    this.#heap.push({ key, due });
    if (this.#heap.length <= 2 * this.#due.size + 64) return;

    const valid = this.#heap.data.filter((position) => this.#isValid(position));
    this.#heap = new TinyQueue(valid, byDue);
  }

  delete(key: string): void {
    this.#due.delete(key);
  }

  /** The earliest due time. */
  next(): number | undefined {
    for (let top = this.#heap.peek(); top !== undefined; top = this.#heap.peek()) {
      if (this.#isValid(top)) return top.due;

      this.#heap.pop();
    }

    return undefined;
  }

  /** Removes and returns the earliest key that is due. */
  take(now: number): string | undefined {
    const due = this.next();
    if (due === undefined || due > now) return undefined;

    const key = this.#heap.pop()?.key;
    if (key !== undefined) this.#due.delete(key);
    return key;
  }

  #isValid({ key, due }: Position): boolean {
    return this.#due.get(key) === due;
  }
}
