import type { RandomStream } from "#test/simulation/random-stream.ts";

export type Predicate = () => boolean;

/** A coroutine. `yield predicate` waits until the predicate is true. */
export type Task<T = void> = Generator<Predicate, T, void>;

/** Determines the latencies and the other random choices of a task. */
export interface TaskTiming {
  readonly random: RandomStream;
  /** The mean latency of an API request. */
  readonly latencyMs: number;
}

/**
 * Returns the timing of a task. The path of a task is the path of the task that spawned it, followed by a number and a
 * slash. The empty path stands for the order of simultaneous events.
 */
export type Timing = (path: string) => TaskTiming;

/** Gives all tasks the same stream and the same mean latency. */
export const uniformTiming =
  (random: RandomStream, latencyMs: number): Timing =>
  () => ({ random, latencyMs });

export interface TimingOptions {
  /**
   * If a job or a matrix instance ends while a WorkflowAction is pending, the WorkflowAction can be the next event.
   * This happens when one reconcile observes both, but independent latencies almost never end at the same time.
   */
  readonly actsAtJobEnd?: boolean;
}

export const never: Predicate = () => false;

interface TaskState {
  readonly path: string;
  readonly timing: TaskTiming;
  spawnCount: number;
  isReady: Predicate;
}

/**
 * Runs tasks in imaginary time. The manual promises no latencies, and no order for simultaneous events, so both are
 * random.
 */
export class Timeline {
  now = 0;
  readonly #actsAtJobEnd: boolean;
  /** How often the end of a job has made the pending WorkflowActions take effect. */
  #actionTriggers = 0;
  readonly #timing: Timing;
  readonly #root: TaskState;
  #current: TaskState;
  /** The order of the file is the most likely order, which random choices would rarely produce. */
  readonly #isOrdered: boolean;
  readonly #waiting = new Map<Task, TaskState>();
  readonly #deadlines = new Set<number>();

  constructor(timing: Timing, { actsAtJobEnd = false }: TimingOptions = {}) {
    this.#actsAtJobEnd = actsAtJobEnd;
    this.#timing = timing;
    this.#root = this.#newState("");
    this.#current = this.#root;
    // In a random order, the next job could evaluate its condition before the WorkflowAction takes effect.
    this.#isOrdered = actsAtJobEnd || this.#random.chance(0.6);
  }

  get #random(): RandomStream {
    return this.#current.timing.random;
  }

  #newState(path: string): TaskState {
    return { path, timing: this.#timing(path), spawnCount: 0, isReady: () => true };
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

  /** Like {@link latency}, for a WorkflowAction on its way to a run. See {@link TimingOptions.actsAtJobEnd}. */
  actionLatency(): Predicate {
    const triggers = this.#actionTriggers;
    return anyOf(this.latency(), () => this.#actionTriggers > triggers);
  }

  /** Records that a job or a matrix instance ends now. */
  noteJobEnd(): void {
    if (this.#actsAtJobEnd && this.winsTie()) this.#actionTriggers++;
  }

  /** Chooses whether an event takes effect before another event at the same time. */
  winsTie(): boolean {
    return this.#random.chance(0.5);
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
    return this.#random.withMean(requests * this.#current.timing.latencyMs);
  }

  /** Starts a task, and returns a predicate that becomes true when the task has finished. */
  spawn(task: Task): Predicate {
    const parent = this.#current;
    this.#waiting.set(task, this.#newState(`${parent.path}${parent.spawnCount++}/`));
    return () => !this.#waiting.has(task);
  }

  /** Runs until the task has finished, and abandons all others. Returns false if the task would wait forever. */
  complete(main: Task): boolean {
    const hasFinished = this.spawn(main);
    while (!hasFinished()) {
      const ready: [Task, TaskState][] = [];
      this.#waiting.forEach((state, task) => {
        if (state.isReady()) ready.push([task, state]);
      });
      if (ready[0]) {
        const [task, state] = this.#isOrdered ? ready[0] : this.#root.timing.random.pick(ready);
        this.#current = state;
        const next = task.next();
        if (next.done) this.#waiting.delete(task);
        else state.isReady = next.value;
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
