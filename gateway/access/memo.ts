import type { Clock } from "#kube/ports.ts";

/** A short-lived cache of results. Concurrent callers for the same key share one lookup. */
export class Memo<T> {
  readonly #clock: Clock;
  readonly #maxEntries: number;
  readonly #known = new Map<string, { readonly answer: Promise<T>; until: number }>();

  constructor(clock: Clock, maxEntries: number) {
    this.#clock = clock;
    this.#maxEntries = maxEntries;
  }

  /**
   * @param ttlMs how long to cache a result, in milliseconds; 0 disables caching for that result
   * @param ask called on a cache miss; its error goes to all waiting callers, and is not cached
   */
  get(key: string, ttlMs: (answer: T) => number, ask: () => Promise<T>): Promise<T> {
    const now = this.#clock.monotonic();
    const known = this.#known.get(key);
    if (known !== undefined && now < known.until) return known.answer;
    const entry = { answer: ask(), until: Number.POSITIVE_INFINITY };
    this.#known.delete(key); // a Map iterates in insertion order
    this.#known.set(key, entry);
    entry.answer.then(
      (answer) => {
        entry.until = this.#clock.monotonic() + ttlMs(answer);
      },
      () => {
        if (this.#known.get(key) === entry) this.#known.delete(key);
      },
    );
    for (const oldest of this.#known.keys()) {
      if (this.#known.size <= this.#maxEntries) break;
      this.#known.delete(oldest);
    }
    return entry.answer;
  }
}
