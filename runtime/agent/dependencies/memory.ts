import { BoundedMap } from "#util/bounded-map.ts";

/** What an agent remembers, so that a Run on a warm Pod needs no download and no extra process. */
export class PackageMemory {
  /** The last installation that timed out, by its key. */
  readonly timeouts = new BoundedMap<string, { readonly timeoutMs: number; readonly error: Error }>(256);
  readonly #results = new BoundedMap<string, unknown>(128);

  /** Returns the result of an earlier successful call. A key must start with a name that determines the result's type. */
  async remember<Result>(key: string, compute: () => Promise<Result>): Promise<Result> {
    const result = this.#results.has(key) ? (this.#results.get(key) as Result) : await compute();
    this.#results.set(key, result);
    return result;
  }
}
