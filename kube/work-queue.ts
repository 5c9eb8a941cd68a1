import TinyQueue from "tinyqueue";
import type { Cancel, Clock, Random } from "#system/ports.ts";
import { exponentialDelay } from "#util/backoff.ts";

export interface WorkQueueOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** The delay after a key's first failure, in milliseconds. Each further failure doubles it. Default: 100. */
  readonly baseDelayMs?: number;
  /** The longest back-off in milliseconds; default 60,000. */
  readonly maxDelayMs?: number;
}

export interface AddOptions {
  /** Higher priorities come first. Default: 0. Use -1 for the keys from the initial list at startup. */
  readonly priority?: number;
  /** The minimum delay in milliseconds. Default: 0. */
  readonly afterMs?: number;
}

export interface QueueStats {
  /** Calls of `add`. */
  readonly adds: number;
  /** Calls of `retry`. */
  readonly retries: number;
  /** Keys handed out by `next`. */
  readonly taken: number;
  /** Keys ready now. */
  readonly depth: number;
  readonly delayed: number;
  readonly processing: number;
  /** Keys with a failure count. */
  readonly failing: number;
}

interface Item {
  readonly key: string;
  priority: number;
  /** Monotonic time before which the key is not handed out. */
  due: number;
  /** Breaks ties. Each new position in a heap gets a new value, which identifies stale positions. */
  order: number;
  state: "delayed" | "ready" | "dirty";
}

interface Position {
  readonly item: Item;
  readonly order: number;
  readonly due: number;
  readonly priority: number;
}

const byPriority = (a: Position, b: Position): number => b.priority - a.priority || a.order - b.order;
const byDue = (a: Position, b: Position): number => a.due - b.due || a.order - b.order;

/** Checks whether a heap position is still current. Old positions stay in the heap when an item is moved or removed. */
const isValid =
  (items: ReadonlyMap<string, Item>) =>
  ({ item, order }: Position): boolean =>
    item.order === order && item.state !== "dirty" && items.get(item.key) === item;

/**
 * In Node.js, a timer longer than about 24.8 days fires immediately. One hour also limits the delay that a suspended
 * machine can cause.
 */
const MAX_SLEEP_MS = 3_600_000;

/**
 * A queue of keys to process. A key that is added several times is queued once, with its highest priority and its
 * earliest time. A key is never returned while it is being processed. If it is added during that time, it is returned
 * again after `done`. Delays use the monotonic clock, so changes to the wall clock do not affect them.
 */
export class WorkQueue {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #baseDelayMs: number;
  readonly #maxDelayMs: number;
  readonly #items = new Map<string, Item>();
  readonly #processing = new Set<string>();
  readonly #failures = new Map<string, number>();
  #ready = new TinyQueue<Position>([], byPriority);
  #delayed = new TinyQueue<Position>([], byDue);
  readonly #waiters: ((key: string | undefined) => void)[] = [];
  readonly #drains: (() => void)[] = [];
  #order = 0;
  #depth = 0;
  #cancelTimer: Cancel | undefined;
  #timerDue = Number.POSITIVE_INFINITY;
  #closed = false;
  #adds = 0;
  #retries = 0;
  #taken = 0;

  constructor(options: WorkQueueOptions) {
    this.#clock = options.clock;
    this.#random = options.random;
    this.#baseDelayMs = options.baseDelayMs ?? 100;
    this.#maxDelayMs = options.maxDelayMs ?? 60_000;
  }

  /** Queues `key`. Does nothing after {@link drain} or {@link close}. */
  add(key: string, options: AddOptions = {}): void {
    if (this.#closed) return;

    this.#adds++;
    const priority = options.priority ?? 0;
    const due = this.#clock.monotonic() + Math.max(0, options.afterMs ?? 0);
    const item = this.#items.get(key);
    if (item === undefined) {
      const fresh: Item = { key, priority, due, order: 0, state: "delayed" };
      this.#items.set(key, fresh);
      this.#enqueue(fresh);
      return;
    }

    const sooner = due < item.due;
    const higher = priority > item.priority;
    if (sooner) item.due = due;
    if (higher) item.priority = priority;
    if ((item.state === "delayed" && (sooner || higher)) || (item.state === "ready" && higher)) this.#enqueue(item);
  }

  /**
   * Adds `key` after its backoff, which grows with each call until {@link forget}. Returns the delay in milliseconds.
   */
  retry(key: string): number {
    this.#retries++;
    const failures = this.#failures.get(key) ?? 0;
    if (!this.#closed) this.#failures.set(key, failures + 1);

    const full = exponentialDelay(failures + 1, this.#baseDelayMs, this.#maxDelayMs);
    // Jitter of 75 to 125% keeps keys that failed together from being retried together.
    const delay = full * (0.75 + this.#random.next() / 2);
    this.add(key, { afterMs: delay });
    return delay;
  }

  /** Returns how many times {@link retry} was called for `key` since it was last forgotten. */
  failures(key: string): number {
    return this.#failures.get(key) ?? 0;
  }

  /** Resets the backoff of `key`. */
  forget(key: string): void {
    this.#failures.delete(key);
  }

  /**
   * Waits for the next key and marks it as being processed until {@link done}. Returns undefined if the queue is
   * closed, or drained and empty.
   */
  next(): Promise<string | undefined> {
    const item = this.#takeReady();
    if (item !== undefined) return Promise.resolve(item.key);
    if (this.#closed) return Promise.resolve(undefined);
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  /** Ends the processing of a key that {@link next} returned. */
  done(key: string): void {
    if (!this.#processing.delete(key)) return;

    const item = this.#items.get(key);
    if (item !== undefined) this.#enqueue(item);

    this.#settleDrains();
  }

  /** Stops accepting keys and drops delayed keys. Ready keys are still returned. Resolves when they are all done. */
  drain(): Promise<void> {
    const now = this.#clock.monotonic();
    this.#stop((item) => item.due <= now);
    return new Promise((resolve) => {
      this.#drains.push(resolve);
      this.#settleDrains();
    });
  }

  /** Stops accepting keys and drops all waiting keys. Resolves when the keys being processed are done. */
  close(): Promise<void> {
    this.#stop(() => false);
    return new Promise((resolve) => {
      this.#drains.push(resolve);
      this.#settleDrains();
    });
  }

  stats(): QueueStats {
    let dirty = 0;
    for (const key of this.#processing) if (this.#items.has(key)) dirty++;
    return {
      adds: this.#adds,
      retries: this.#retries,
      taken: this.#taken,
      depth: this.#depth,
      delayed: this.#items.size - this.#depth - dirty,
      processing: this.#processing.size,
      failing: this.#failures.size,
    };
  }

  /** Pushes an item onto the appropriate heap. Its new order value invalidates any older position. */
  #enqueue(item: Item): void {
    if (item.state === "ready") this.#depth--;
    if (this.#processing.has(item.key)) {
      item.state = "dirty";
      return;
    }

    item.order = this.#order++;
    const position: Position = { item, order: item.order, due: item.due, priority: item.priority };
    if (item.due > this.#clock.monotonic()) {
      item.state = "delayed";
      this.#delayed.push(position);
      if (this.#delayed.length > 2 * this.#items.size + 64) {
        this.#delayed = new TinyQueue(this.#delayed.data.filter(isValid(this.#items)), byDue);
      }

      this.#armTimer();
      return;
    }

    item.state = "ready";
    this.#depth++;
    this.#ready.push(position);
    if (this.#ready.length > 2 * this.#depth + 64) {
      this.#ready = new TinyQueue(this.#ready.data.filter(isValid(this.#items)), byPriority);
    }

    const waiter = this.#waiters.shift();
    if (waiter !== undefined) waiter(this.#takeReady()?.key);
  }

  #takeReady(): Item | undefined {
    for (let position = this.#ready.pop(); position !== undefined; position = this.#ready.pop()) {
      if (!isValid(this.#items)(position)) continue;

      const { item } = position;
      this.#items.delete(item.key);
      this.#processing.add(item.key);
      this.#depth--;
      this.#taken++;
      return item;
    }

    return undefined;
  }

  /** Sets a single timer for the earliest delay. */
  #armTimer(): void {
    const first = this.#firstDelayed();
    if (first === undefined || this.#closed) {
      this.#disarm();
      return;
    }

    const now = this.#clock.monotonic();
    const due = Math.min(first.due, now + MAX_SLEEP_MS);
    if (this.#cancelTimer !== undefined && this.#timerDue <= due) return;

    this.#disarm();
    this.#timerDue = due;
    this.#cancelTimer = this.#clock.after(Math.max(0, due - now), () => {
      this.#cancelTimer = undefined;
      this.#releaseDue();
    });
  }

  #disarm(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#timerDue = Number.POSITIVE_INFINITY;
  }

  #releaseDue(): void {
    this.#timerDue = Number.POSITIVE_INFINITY;
    const now = this.#clock.monotonic();
    for (let first = this.#firstDelayed(); first !== undefined && first.due <= now; first = this.#firstDelayed()) {
      this.#delayed.pop();
      this.#enqueue(first.item);
    }

    this.#armTimer();
  }

  #firstDelayed(): Position | undefined {
    for (let top = this.#delayed.peek(); top !== undefined; top = this.#delayed.peek()) {
      if (isValid(this.#items)(top)) return top;

      this.#delayed.pop();
    }

    return undefined;
  }

  #stop(keep: (item: Item) => boolean): void {
    this.#closed = true;
    this.#disarm();
    for (const item of [...this.#items.values()]) {
      if (keep(item)) continue;
      if (item.state === "ready") this.#depth--;

      this.#items.delete(item.key);
    }

    this.#delayed = new TinyQueue([], byDue);
    this.#failures.clear();
    for (const waiter of this.#waiters.splice(0)) waiter(undefined);
  }

  #settleDrains(): void {
    if (!this.#closed || this.#processing.size > 0 || this.#items.size > 0) return;

    for (const resolve of this.#drains.splice(0)) resolve();
  }
}
