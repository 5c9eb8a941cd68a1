/** The standard input of a process, or the keyboard of its terminal, fed by calls that may be repeated. */
import type { TerminalSize } from "#runtime/executor-client.ts";

/** Where the bytes go: the writing half of a stream. */
export interface InputSink {
  write(data: Uint8Array, done: (error?: Error | null) => void): unknown;
  end(): void;
  on(event: "error", listener: (error: Error) => void): unknown;
}

export class ProcessInput {
  readonly #sink: InputSink;
  readonly #resize: ((size: TerminalSize) => void) | undefined;
  #taken = 0;
  #ended = false;
  /** One write after the other, so that the offset of each is known. */
  #last: Promise<unknown> = Promise.resolve();
  /** A repeated call joins the pending one, so that a program that reads nothing does not pile up copies of its input. */
  readonly #pending = new Map<string, Promise<number>>();

  constructor(sink: InputSink, resize?: (size: TerminalSize) => void) {
    this.#sink = sink;
    this.#resize = resize;
    sink.on("error", () => {}); // a program that reads no more; what it does then is its own business
  }

  resize(size: TerminalSize): void {
    this.#resize?.(size);
  }

  /**
   * Passes on what is new of `data`, which begins at `offset`.
   * @returns how many bytes of input have been taken in all; fewer than `offset` where some are missing in between
   */
  take(offset: number, data: Uint8Array, end: boolean): Promise<number> {
    const key = `${offset}/${data.byteLength}/${end}`;
    const pending = this.#pending.get(key);
    if (pending !== undefined) return pending;
    const taking = this.#last.then(() => this.#take(offset, data, end)).finally(() => this.#pending.delete(key));
    this.#last = taking;
    this.#pending.set(key, taking);
    return taking;
  }

  async #take(offset: number, data: Uint8Array, end: boolean): Promise<number> {
    if (offset > this.#taken || this.#ended) return this.#taken;
    const fresh = data.subarray(this.#taken - offset);
    if (fresh.byteLength > 0) await this.#write(fresh);
    this.#taken += fresh.byteLength;
    if (end) {
      this.#ended = true;
      this.#sink.end();
    }
    return this.#taken;
  }

  /** A program that has closed its input misses nothing by what it does not get. */
  #write(data: Uint8Array): Promise<void> {
    return new Promise((resolve) => {
      this.#sink.write(data, () => resolve());
    });
  }
}
