import type { Cancel, Clock } from "#system/ports.ts";
import { exponentialDelay } from "#util/backoff.ts";

/** A crash can be an accident, so the first restarts are immediate. */
const immediateRestarts = 2;
const firstDelayMs = 250;
const maxDelayMs = 10_000;
/** A crash after this long without one starts a new series. */
const stableMs = 60_000;

/** Delays the start of workers while they keep crashing. */
export class RestartBackoff {
  readonly #clock: Clock;
  readonly #resume: () => void;
  #crashes = 0;
  #lastCrashAt = 0;
  #cancelTimer: Cancel | undefined;

  /** @param resume called when a delay has elapsed */
  constructor(clock: Clock, resume: () => void) {
    this.#clock = clock;
    this.#resume = resume;
  }

  get isWaiting(): boolean {
    return this.#cancelTimer !== undefined;
  }

  /** @returns the delay before the next start, in milliseconds */
  recordCrash(): number {
    const now = this.#clock.monotonic();
    if (now - this.#lastCrashAt > stableMs) this.reset();

    this.#lastCrashAt = now;
    if (++this.#crashes <= immediateRestarts) return 0;

    const delayMs = exponentialDelay(this.#crashes - immediateRestarts, firstDelayMs, maxDelayMs);
    this.cancel();
    this.#cancelTimer = this.#clock.after(delayMs, () => {
      this.#cancelTimer = undefined;
      this.#resume();
    });
    return delayMs;
  }

  /** Ends the series of crashes. A delay that has started still runs to its end. */
  reset(): void {
    this.#crashes = 0;
  }

  cancel(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }
}
