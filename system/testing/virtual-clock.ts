/**
 * A controllable clock for tests and simulation. It is an adapter, because it yields to pending promises with
 * `setImmediate`.
 */
import { setImmediate as turn } from "node:timers/promises";
import TinyQueue from "tinyqueue";
import type { Cancel, Clock } from "../ports.ts";

interface Timer {
  readonly due: number;
  readonly order: number;
  readonly fn: () => void;
  cancelled: boolean;
}

const byDue = (a: Timer, b: Timer): number => a.due - b.due || a.order - b.order;

/**
 * A clock that moves only when a test advances it. Timers fire in order of their due time, then of their creation, so
 * runs are deterministic.
 *
 * `advance` and `runNext` are synchronous: promises that a timer resolves continue only after the caller awaits.
 * `elapse` lets them continue between timers, which suits tests of asynchronous code.
 */
export class VirtualClock implements Clock {
  /** The milliseconds since this clock was created. Timers use this scale. */
  #elapsed = 0;
  /** The wall-clock time minus the elapsed time. Only {@link jump} changes it. */
  #offset: number;
  #order = 0;
  #cancelled = 0;
  #timers = new TinyQueue<Timer>([], byDue);

  /** @param start the initial wall-clock time. Defaults to 2026-01-01T00:00:00Z. */
  constructor(start = 1_767_225_600_000) {
    this.#offset = start;
  }

  now(): number {
    return this.#offset + this.#elapsed;
  }

  monotonic(): number {
    return this.#elapsed;
  }

  after(ms: number, fn: () => void): Cancel {
    const timer: Timer = { due: this.#elapsed + Math.max(0, ms), order: this.#order++, fn, cancelled: false };
    this.#timers.push(timer);
    return () => {
      if (timer.cancelled) return;

      timer.cancelled = true;
      this.#cancelled++;
      // Most timers are deadlines that are cancelled long before they are due, and they must not pile up.
      if (this.#cancelled > 1000 && this.#cancelled * 2 > this.#timers.length) {
        const active = this.#timers.data.filter((one) => !one.cancelled);
        this.#timers = new TinyQueue(active, byDue);
        this.#cancelled = 0;
      }
    };
  }

  /** The number of pending timers. */
  get pending(): number {
    return this.#timers.length - this.#cancelled;
  }

  /** Returns the wall-clock time of the next timer, or undefined if no timer is pending. */
  nextDue(): number | undefined {
    const timer = this.#next();
    return timer === undefined ? undefined : timer.due + this.#offset;
  }

  /** Advances to the next timer and fires it. Returns false if no timer is pending. */
  runNext(): boolean {
    const timer = this.#next();
    if (timer === undefined) return false;

    this.#fire(timer);
    return true;
  }

  /** Advances by `ms` and fires the timers that become due, including timers that are set in the meantime. */
  advance(ms: number): void {
    const target = this.#elapsed + ms;
    for (let timer = this.#next(); timer !== undefined && timer.due <= target; timer = this.#next()) this.#fire(timer);
    this.#elapsed = target;
  }

  /** Like {@link advance}, but advances to a wall-clock time. Does nothing for a time in the past. */
  advanceTo(time: number): void {
    if (time > this.now()) this.advance(time - this.now());
  }

  /** Lets all work that waits only for promises, and not for timers or I/O, run to completion. */
  async settle(): Promise<void> {
    await turn();
  }

  /** Like {@link advance}, but promises continue before the first, between any two, and after the last timer. */
  async elapse(ms: number): Promise<void> {
    const target = this.#elapsed + ms;
    await this.settle();
    for (let timer = this.#next(); timer !== undefined && timer.due <= target; timer = this.#next()) {
      this.#fire(timer);
      await this.settle();
    }

    this.#elapsed = target;
  }

  /** Sets the wall clock forward or back, as an administrator or NTP would. Timers keep their remaining time. */
  jump(ms: number): void {
    this.#offset += ms;
  }

  #next(): Timer | undefined {
    for (let top = this.#timers.peek(); top?.cancelled; top = this.#timers.peek()) {
      this.#timers.pop();
      this.#cancelled--;
    }

    return this.#timers.peek();
  }

  #fire(timer: Timer): void {
    this.#timers.pop();
    this.#elapsed = Math.max(this.#elapsed, timer.due);
    // Mark a fired timer as cancelled, so that cancelling it later does not count as removing a pending timer.
    timer.cancelled = true;
    timer.fn();
  }
}
