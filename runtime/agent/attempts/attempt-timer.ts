import { killDeadlineOf } from "#api/sessions/pausing.ts";
import type { Cancel, Clock } from "#system/ports.ts";
import type { Attempt } from "./attempt.ts";

/** Keeps the timeout of an attempt. A session can change its timeout, and an installation postpones it. */
export class AttemptTimer {
  readonly #clock: Clock;
  readonly #attempt: Attempt;
  readonly #onTimeout: () => void;
  #cancel: Cancel | undefined;
  /** The time for which the timer was set. */
  #deadline: number | undefined;

  constructor(clock: Clock, attempt: Attempt, onTimeout: () => void) {
    this.#clock = clock;
    this.#attempt = attempt;
    this.#onTimeout = onTimeout;
    this.#deadline = killDeadlineOf(attempt.run);
  }

  start(): void {
    this.stop();
    this.#deadline = killDeadlineOf(this.#attempt.run);
    if (this.#deadline === undefined) return;

    this.#cancel = this.#clock.after(Math.max(0, this.#deadline - this.#clock.now()), () =>
      this.#hasNewDeadline ? this.start() : this.#onTimeout(),
    );
  }

  /**
   * Continues after an agent restart. The timeout applies to the program's exit time, no matter how long the agent was
   * down.
   */
  resume(exitTime: number | undefined): void {
    const deadline = killDeadlineOf(this.#attempt.run) ?? Number.POSITIVE_INFINITY;
    if ((exitTime ?? this.#clock.now()) > deadline) this.#onTimeout();
    else if (exitTime === undefined) this.start();
  }

  /** Sets the timer again if the Run's deadline has changed. */
  refresh(): void {
    if (this.#hasNewDeadline) this.start();
  }

  stop(): void {
    this.#cancel?.();
  }

  get #hasNewDeadline(): boolean {
    const { run } = this.#attempt;
    return run.status?.startTime !== undefined && killDeadlineOf(run) !== this.#deadline;
  }
}
