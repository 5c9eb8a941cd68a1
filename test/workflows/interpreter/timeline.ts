import type { RandomStream } from "#test/simulation/random-stream.ts";

export type Predicate = () => boolean;

/** A coroutine. `yield predicate` waits until the predicate is true. */
export type Task<T = void> = Generator<Predicate, T, void>;

export interface TimingOptions {
  /**
   * If a job ends while a WorkflowAction is pending, the WorkflowAction is the next event. This happens when one
   * reconcile observes both, but independent latencies almost never end at the same time.
   */
  readonly actsAtJobEnd?: boolean;
}

export const never: Predicate = () => false;

/**
 * Runs tasks in imaginary time. The manual promises no latencies, and no order for simultaneous events, so both are
 * random.
 */
export class Timeline {
  now = 0;
  readonly actsAtJobEnd: boolean;
  readonly #random: RandomStream;
  readonly #latencyMs: number;
  /** The order of the file is the most likely order, which random choices would rarely produce. */
  readonly #isOrdered: boolean;
  readonly #waiting = new Map<Task, Predicate>();
  readonly #deadlines = new Set<number>();

  constructor(random: RandomStream, latencyMs: number, { actsAtJobEnd = false }: TimingOptions = {}) {
    this.actsAtJobEnd = actsAtJobEnd;
    this.#random = random;
    // In a random order, the next job could evaluate its condition before the WorkflowAction takes effect.
    this.#isOrdered = actsAtJobEnd || random.chance(0.6);
    this.#latencyMs = latencyMs;
  }

  /** Returns a predicate that becomes true after the given time, if there is one. */
  after(ms: number | undefined): Predicate {
    if (ms === undefined) return never;
    const due = this.now + ms;
    this.#deadlines.add(due);
    return () => this.now >= due;
  }

  /** Like {@link after}, but another event at the same time can take effect first. */
  timeout(ms: number | undefined): Predicate {
    return this.after(ms === undefined || this.#isOrdered ? ms : ms + this.drawLatency(0.1));
  }

  /** Returns a predicate that becomes true after the latency of some API requests. */
  latency(requests = 1): Predicate {
    return this.after(this.drawLatency(requests));
  }

  /** Like {@link latency}, for requests that are not always needed. */
  possibleLatency(requests: number): Predicate {
    return this.latency(this.#random.chance(0.5) ? requests : 0);
  }

  /** Chooses the items that have finished when their work is interrupted. */
  drawFinished<T>(items: readonly T[]): T[] {
    // Equal Batches finish at almost the same time, which separate draws for each item would rarely produce.
    const probability = this.#random.pick([0.3, 0.3, 1]);
    return items.filter(() => this.#random.chance(probability));
  }

  /** Chooses whether a Batch still had items to start when it was suspended. */
  drawHasItemsLeft(): boolean {
    return this.#random.chance(0.5);
  }

  drawLatency(requests: number): number {
    return this.#random.withMean(requests * this.#latencyMs);
  }

  /** Starts a task, and returns a predicate that becomes true when the task has finished. */
  spawn(task: Task): Predicate {
    this.#waiting.set(task, () => true);
    return () => !this.#waiting.has(task);
  }

  /** Runs until the task has finished, and abandons all others. Returns false if the task would wait forever. */
  complete(main: Task): boolean {
    const hasFinished = this.spawn(main);
    while (!hasFinished()) {
      const ready: Task[] = [];
      this.#waiting.forEach((isReady, task) => {
        if (isReady()) ready.push(task);
      });
      if (ready[0]) {
        const task = this.#isOrdered ? ready[0] : this.#random.pick(ready);
        const next = task.next();
        if (next.done) this.#waiting.delete(task);
        else this.#waiting.set(task, next.value);
      } else {
        if (this.#deadlines.size === 0) return false;
        this.now = Math.min(...this.#deadlines);
        this.#deadlines.delete(this.now);
      }
    }
    return true;
  }
}

export const anyOf =
  (...predicates: readonly Predicate[]): Predicate =>
  () =>
    predicates.some((holds) => holds());

export const allOf =
  (...predicates: readonly Predicate[]): Predicate =>
  () =>
    predicates.every((holds) => holds());

export function toMs(duration: string | undefined): number | undefined {
  if (duration === undefined) return undefined;
  return Number.parseFloat(duration) * (duration.endsWith("ms") ? 1 : duration.endsWith("s") ? 1000 : 60_000);
}

export function timeoutOf(spec: {
  readonly timeout?: string;
  readonly "timeout-minutes"?: number;
}): number | undefined {
  return spec["timeout-minutes"] === undefined ? toMs(spec.timeout) : Math.ceil(spec["timeout-minutes"] * 60) * 1000;
}

/** Returns the delay after the given number of failed attempts. */
export const backoffOf = (
  retry: { readonly backoff?: string; readonly maxBackoff?: string } | undefined,
  failures: number,
): number => Math.min(toMs(retry?.maxBackoff) ?? 60_000, (toMs(retry?.backoff) ?? 1000) * 2 ** (failures - 1));
