interface Held {
  readonly point: string;
  pass(): void;
  fail(error: Error): void;
}

/** Blocks port calls until they are released, so that an effect stays in progress for as long as a path needs. */
export class Gates {
  readonly #closed = new Set<string>();
  #held: Held[] = [];

  /** Blocks all future calls at points that begin with `prefix`. */
  close(...prefixes: readonly string[]): void {
    for (const prefix of prefixes) this.#closed.add(prefix);
  }

  /** Releases waiting and future calls. */
  open(...prefixes: readonly string[]): void {
    for (const prefix of prefixes) this.#closed.delete(prefix);
    this.#release((held) => held.pass());
  }

  /** Releases the waiting calls, but keeps blocking future calls. */
  releaseWaiting(prefix: string): void {
    this.#closed.delete(prefix);
    this.#release((held) => held.pass());
    this.#closed.add(prefix);
  }

  /** Fails the waiting calls, and lets future calls pass. */
  fail(prefix: string, error: Error): void {
    this.#closed.delete(prefix);
    this.#release((held) => held.fail(error));
  }

  /** How many calls wait at points that begin with `prefix`. */
  waiting(prefix: string): number {
    return this.#held.filter(({ point }) => point.startsWith(prefix)).length;
  }

  /** A port calls this before it does anything. */
  pass(point: string): Promise<void> | undefined {
    if (!this.#isClosed(point)) return undefined;
    return new Promise((resolve, reject) => this.#held.push({ point, pass: resolve, fail: reject }));
  }

  #isClosed(point: string): boolean {
    return [...this.#closed].some((prefix) => point.startsWith(prefix));
  }

  #release(how: (held: Held) => void): void {
    const free = this.#held.filter(({ point }) => !this.#isClosed(point));
    this.#held = this.#held.filter((held) => !free.includes(held));
    for (const held of free) how(held);
  }
}
