/** The bytes that a client sends for a file. They are accepted in order, and no faster than they are written. */
export class Upload {
  readonly #signal: AbortSignal;
  #piece: { readonly data: Uint8Array; readonly done: () => void } | undefined;
  #taken = 0;
  #isEnded = false;
  #isClosed = false;
  #last: Promise<unknown> = Promise.resolve();
  #changed = Promise.withResolvers<void>();

  constructor(signal: AbortSignal) {
    this.#signal = signal;
    signal.addEventListener("abort", () => this.close(), { once: true });
  }

  /** @returns the total number of bytes accepted. Bytes that were already sent are skipped. */
  take(offset: number, data: Uint8Array, end: boolean): Promise<number> {
    const taking = this.#last.then(async () => {
      if (offset > this.#taken || this.#isEnded || this.#isClosed) return this.#taken;

      const newBytes = data.subarray(this.#taken - offset);
      if (newBytes.byteLength > 0) {
        await new Promise<void>((done) => {
          this.#piece = { data: newBytes, done };
          this.#wake();
        });
        this.#taken += newBytes.byteLength;
      }

      if (end) this.#isEnded = true;

      this.#wake();
      return this.#taken;
    });
    this.#last = taking;
    return taking;
  }

  async *bytes(): AsyncGenerator<Uint8Array> {
    for (;;) {
      this.#signal.throwIfAborted();
      const piece = this.#piece;
      if (piece !== undefined) {
        yield piece.data;
        this.#piece = undefined;
        piece.done();
      } else if (this.#isEnded || this.#isClosed) return;
      else await this.#changed.promise;
    }
  }

  /** Called when the reader has stopped reading. */
  close(): void {
    this.#isClosed = true;
    this.#piece?.done();
    this.#wake();
  }

  #wake(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}
