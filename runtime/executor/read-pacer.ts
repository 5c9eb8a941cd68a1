import type { Cancel, Clock } from "#system/ports.ts";

/** How long reading continues after the first output, so that both pipes are emptied. */
const readMs = 1;
/** A program that prints this much between two rests could soon fill its pipe, so it is read continuously. */
const busyBytes = 32 * 1024;

/**
 * Rests between reads of a program that prints many small pieces. Each read wakes up the executor, which takes more
 * time than a short command does. During a rest, the pieces collect in the pipe instead.
 */
export class ReadPacer {
  readonly #clock: Clock;
  readonly #restMs: number;
  readonly #onChange: () => void;
  #cancel: Cancel | undefined;
  #bytes = 0;
  #isResting = false;

  /** @param onChange called when a rest begins or ends */
  constructor(clock: Clock, restMs: number, onChange: () => void) {
    this.#clock = clock;
    this.#restMs = restMs;
    this.#onChange = onChange;
  }

  get isResting(): boolean {
    return this.#isResting;
  }

  noteOutput(bytes: number): void {
    this.#bytes += bytes;
    this.#cancel ??= this.#clock.after(readMs, () => this.#rest());
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = () => {};
    this.#isResting = false;
  }

  #rest(): void {
    this.#isResting = this.#bytes < busyBytes;
    this.#bytes = 0;
    this.#onChange();
    this.#cancel = this.#clock.after(this.#restMs, () => {
      this.#cancel = undefined;
      this.#isResting = false;
      this.#onChange();
    });
  }
}
