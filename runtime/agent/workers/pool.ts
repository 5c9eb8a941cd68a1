import type { Cancel, Clock, Logger } from "#system/ports.ts";
import { CallFailedError, type CallFailure, type FunctionCall, type FunctionResponse } from "./call.ts";
import { RestartBackoff } from "./restart-backoff.ts";
import type { Worker } from "./worker.ts";

export interface PoolSettings {
  /** The maximum number of workers, and therefore of concurrent calls. */
  readonly parallelism: number;
  /** The maximum number of concurrent calls to a web application, which has one worker. Defaults to `parallelism`. */
  readonly appParallelism?: number;
  /** Calls that may wait for a worker. */
  readonly queueSize: number;
  /** The timeout in milliseconds, from the arrival of a call to its response or last chunk. */
  readonly callMs: number;
  /** A worker is replaced after this many calls. */
  readonly maxCalls?: number;
  /** A worker that has used more memory than this is replaced after its call. */
  readonly maxMemoryBytes?: number;
}

/** A process whose handler may still be loading. */
export interface StartedWorker {
  readonly worker: Worker;
  /**
   * Stops the process and its group, and resolves when they have exited.
   * @param mayFlush gives the process time to finish its writes and exit first
   */
  end(mayFlush?: boolean): Promise<void>;
  /** Returns why the executor killed the lost worker, if it did. The connection closes before that is known. */
  whyKilled?(): Promise<string | undefined>;
}

export interface PoolDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly settings: PoolSettings;
  readonly start: () => Promise<StartedWorker>;
  /** Called whenever `busy` changes. */
  readonly changed: () => void;
}

interface Waiter {
  readonly resolve: (worker: StartedWorker) => void;
  readonly fail: (error: Error) => void;
}

/** The number of consecutive failed starts after which the waiting calls fail. */
const maxFailedStarts = 3;
/** How long a web application has to give up a call that timed out, before its worker is replaced. */
const cancelMs = 5000;

/**
 * The warm workers of one function. The pool starts with one worker, and adds more when calls would have to wait. It
 * prefers the most recently used worker, so that the others become idle. A worker has one slot for a call, except that
 * a web application has all slots in one worker.
 */
export class WorkerPool {
  readonly #deps: PoolDeps;
  /** Has a worker once for each of its free slots. */
  #idle: StartedWorker[] = [];
  /** The workers that get no new calls, and are replaced when their remaining calls have finished. */
  readonly #retiring = new Map<StartedWorker, { readonly reason: string; calls: number }>();
  readonly #workers = new Set<StartedWorker>();
  readonly #waiting = new Set<Waiter>();
  /** Worker starts and stops that are in progress. */
  readonly #inFlight = new Set<Promise<unknown>>();
  readonly #backoff: RestartBackoff;
  /** The number of slots of a worker, if the handler is a web application. */
  #appSlots: number | undefined;
  #starting = 0;
  #failedStarts = 0;
  #busy = 0;
  /** Why new calls are rejected. */
  #rejection: string | undefined;
  /** Why workers may no longer run. During a drain, workers still start for the queued calls. */
  #closed: string | undefined;

  constructor(deps: PoolDeps) {
    this.#deps = deps;
    this.#backoff = new RestartBackoff(deps.clock, () => this.#replace());
  }

  /** The number of accepted calls that have not finished. */
  get busy(): number {
    return this.#busy;
  }

  /** The number of running or starting workers, except those that are being replaced. */
  get size(): number {
    return this.#workers.size - this.#retiring.size + this.#starting;
  }

  /**
   * Starts the first worker.
   * @throws CallFailedError when the handler cannot be loaded
   */
  async open(): Promise<void> {
    this.#offer(await this.#track(this.#start()));
  }

  /**
   * Makes a call. The worker stays busy until the response's chunks are read, or abandoned with `return()`.
   * @throws CallFailedError
   */
  async call(call: FunctionCall): Promise<FunctionResponse> {
    if (this.#rejection !== undefined) throw new CallFailedError("Finalizing", this.#rejection);

    const { callMs, queueSize } = this.#deps.settings;
    const parallelism = this.#appSlots ?? this.#deps.settings.parallelism;
    if (this.#busy >= parallelism + queueSize) {
      const message = `the function is busy (${parallelism} calls running, ${queueSize} queued); try again in a moment`;
      throw new CallFailedError("TooManyCalls", message);
    }

    this.#count(1);
    const timeout = Promise.withResolvers<never>();
    timeout.promise.catch(() => {}); // the call may have finished already
    let taken: StartedWorker | undefined;
    const cancelTimer = this.#deps.clock.after(callMs, () => {
      const why =
        taken === undefined && this.#backoff.isWaiting ? ", because the workers keep crashing; see the log" : "";
      const message = `the function did not respond within ${callMs} ms${why}`;
      const failure = new CallFailedError("CallTimeout", message);
      timeout.reject(failure);
      if (taken !== undefined) this.#cancel(taken, call, failure);
    });
    try {
      taken = await this.#worker(timeout.promise);
      const { response, free } = await Promise.race([taken.worker.call(call), timeout.promise]);
      this.#release(taken, free, timeout.promise, cancelTimer);
      return response;
    } catch (error) {
      cancelTimer();
      this.#count(-1);
      if (taken !== undefined) this.#finishCall(taken);

      const isLost = error instanceof CallFailedError && error.reason === "WorkerLost";
      const why = isLost ? await taken?.whyKilled?.() : undefined;
      throw why === undefined ? error : new CallFailedError("WorkerLost", `the worker was killed: ${why}`);
    }
  }

  /** Stops accepting calls. */
  stopAccepting(reason: string): void {
    this.#rejection ??= reason;
  }

  /** Stops all workers. Calls in progress fail. */
  close(reason: string): void {
    this.stopAccepting(reason);
    this.#closed ??= reason;
    this.#backoff.cancel();
    for (const { worker } of this.#workers) worker.close(reason);
    for (const { fail } of this.#waiting) fail(new CallFailedError("Finalizing", reason));
    this.#waiting.clear();
  }

  /** Stops all workers, and resolves when their processes have exited. */
  async end(): Promise<void> {
    this.close("the function has ended");
    for (const { worker } of this.#workers) await worker.disconnected;
    while (this.#inFlight.size > 0) await Promise.allSettled(this.#inFlight);
  }

  #track<T>(work: Promise<T>): Promise<T> {
    // The owner of the work handles its errors.
    const tracked = work.catch(() => {}).finally(() => this.#inFlight.delete(tracked));
    this.#inFlight.add(tracked);
    return work;
  }

  /** The worker of a web application has other calls, so it is not killed. */
  #cancel(member: StartedWorker, call: FunctionCall, failure: CallFailedError): void {
    const { app } = member.worker;
    if (app === undefined) this.#discard(member, failure.message, "CallTimeout");
    else {
      const retire = () => this.#retire(member, "it did not stop a call that timed out", 0);
      void app.cancel(call, failure).then(this.#deps.clock.after(cancelMs, retire));
    }
  }

  /**
   * Also releases the worker at the call's timeout, because a stalled reader would never notice that its worker was
   * stopped.
   */
  #release(taken: StartedWorker, free: Promise<void>, timeout: Promise<never>, cancelTimer: Cancel): void {
    let isReleased = false;
    const release = () => {
      if (isReleased) return;

      isReleased = true;
      cancelTimer();
      this.#count(-1);
      this.#finishCall(taken);
    };

    void free.then(release);
    timeout.catch(release);
  }

  async #worker(timeout: Promise<never>): Promise<StartedWorker> {
    const idle = this.#idle.pop();
    if (idle !== undefined) return idle;

    const { promise, resolve, reject: fail } = Promise.withResolvers<StartedWorker>();
    const waiting = { resolve, fail };
    this.#waiting.add(waiting);
    this.#grow();
    try {
      return await Promise.race([promise, timeout]);
    } catch (error) {
      this.#waiting.delete(waiting);
      // The call may have been given a worker at the same moment.
      void promise.then((member) => this.#returnToPool(member)).catch(() => {});
      throw error;
    }
  }

  /** Starts one worker per waiting call, up to the limit. */
  #grow(): void {
    while (
      this.#closed === undefined &&
      !this.#backoff.isWaiting &&
      this.#starting < this.#waiting.size &&
      this.size < (this.#appSlots === undefined ? this.#deps.settings.parallelism : 1)
    ) {
      void this.#add();
    }
  }

  async #add(): Promise<void> {
    try {
      this.#offer(await this.#track(this.#start()));
    } catch (error) {
      this.#deps.logger.info("a function worker failed to start", { error });
      if (++this.#failedStarts < maxFailedStarts) return this.#grow();

      this.#failedStarts = 0;
      this.#recordCrash();
      const cause = error instanceof Error ? error : new Error(String(error));
      for (const { fail } of this.#waiting) fail(cause);
      this.#waiting.clear();
    }
  }

  async #start(): Promise<StartedWorker> {
    this.#starting++;
    let started: StartedWorker | undefined;
    try {
      started = await this.#deps.start();
      await started.worker.ready();
    } catch (error) {
      await started?.end();
      throw error;
    } finally {
      this.#starting--;
    }

    const member = started;
    const { parallelism, appParallelism = parallelism } = this.#deps.settings;
    this.#appSlots = member.worker.app && appParallelism;
    this.#workers.add(member);
    this.#failedStarts = 0;
    void member.worker.disconnected.then((reason) => {
      if (this.#workers.has(member)) this.#recordCrash();

      this.#discard(member, reason);
    });
    if (this.#closed !== undefined) member.worker.close(this.#closed);
    return member;
  }

  #recordCrash(): void {
    if (this.#closed !== undefined) return;

    const delayMs = this.#backoff.recordCrash();
    if (delayMs > 0) this.#deps.logger.warn("function workers keep crashing; delaying the next start", { delayMs });
  }

  #finishCall(member: StartedWorker): void {
    if (!member.worker.isDisconnected) this.#backoff.reset();

    this.#returnToPool(member);
  }

  /** Starts workers for the waiting calls, or one worker to keep the pool warm. */
  #replace(): void {
    if (this.size === 0 && this.#rejection === undefined && !this.#backoff.isWaiting) void this.#add();

    this.#grow();
  }

  /** Hands out the slots of a new worker. */
  #offer(member: StartedWorker): void {
    for (let slot = 0; slot < (this.#appSlots ?? 1); slot++) this.#returnToPool(member);
  }

  /** Takes back a slot after a call, or replaces its worker. */
  #returnToPool(member: StartedWorker): void {
    if (!this.#workers.has(member) || member.worker.isDisconnected) return;

    const { maxCalls = Number.POSITIVE_INFINITY, maxMemoryBytes = Number.POSITIVE_INFINITY } = this.#deps.settings;
    const { calls, memoryBytes } = member.worker;
    if (calls >= maxCalls || memoryBytes > maxMemoryBytes || this.#retiring.has(member)) {
      const reason = calls >= maxCalls ? `it has handled ${calls} calls` : `it has used ${memoryBytes} bytes of memory`;
      this.#retire(member, reason, 1);
      return;
    }

    const [next] = this.#waiting;
    if (next === undefined) {
      this.#idle.push(member);
      return;
    }

    this.#waiting.delete(next);
    next.resolve(member);
  }

  /** @param finishedCalls how many of the worker's calls have just finished */
  #retire(member: StartedWorker, reason: string, finishedCalls: 0 | 1): void {
    if (!this.#workers.has(member)) return;

    const state = this.#retiring.get(member) ?? { reason, calls: (this.#appSlots ?? 1) - this.#takeSlots(member) };
    this.#retiring.set(member, state);
    state.calls -= finishedCalls;
    if (state.calls > 0) this.#replace();
    else this.#discard(member, state.reason);
  }

  /** Removes the free slots of a worker, and returns their number. */
  #takeSlots(member: StartedWorker): number {
    const before = this.#idle.length;
    this.#idle = this.#idle.filter((other) => other !== member);
    return before - this.#idle.length;
  }

  /** Ends a worker and replaces it. */
  #discard(member: StartedWorker, reason: string, failure?: CallFailure): void {
    if (!this.#workers.delete(member)) return;

    this.#retiring.delete(member);
    this.#takeSlots(member);
    member.worker.close(reason, failure);
    this.#track(member.end(failure === undefined)).then(
      () => {
        if (this.#closed !== undefined) return;

        this.#deps.logger.info("replacing a function worker", { reason });
        this.#replace();
      },
      (error: unknown) =>
        this.#deps.logger.warn("could not stop a function worker; it may still be running", { error }),
    );
  }

  #count(change: 1 | -1): void {
    this.#busy += change;
    this.#deps.changed();
  }
}
