/** Forgets its oldest entry when it is full. */
class BoundedMap<Value> extends Map<string, Value> {
  readonly #maxEntries: number;

  constructor(maxEntries: number) {
    super();
    this.#maxEntries = maxEntries;
  }

  override set(key: string, value: Value): this {
    const [oldest] = this.keys();
    if (oldest !== undefined && this.size >= this.#maxEntries) this.delete(oldest);
    return super.set(key, value);
  }
}

/** What an agent remembers, so that a Run on a warm Pod needs no download and no extra process. */
export class PackageMemory {
  /** The last installation that timed out, by its key. */
  readonly timeouts = new BoundedMap<{ readonly timeoutMs: number; readonly error: Error }>(256);
  readonly #results = new BoundedMap<unknown>(64);

  /** Returns the result of an earlier successful call. A key must start with a name that determines the result's type. */
  async remember<Result>(key: string, compute: () => Promise<Result>): Promise<Result> {
    const result = this.#results.has(key) ? (this.#results.get(key) as Result) : await compute();
    this.#results.delete(key);
    this.#results.set(key, result);
    return result;
  }
}
