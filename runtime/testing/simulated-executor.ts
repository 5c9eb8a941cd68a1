/**
 * An executor that runs simulated programs on a Clock instead of starting processes. Used by the simulation and by
 * agent tests.
 */

import { checkRequest } from "#runtime/executor/check-request.ts";
import { FinishedAttempts } from "#runtime/executor/finished-attempts.ts";
import {
  AttemptEndedError,
  BootIdChangedError,
  type ExecuteRequest,
  type ExecutionEvent,
  type ExecutionId,
  ExecutionNotFoundError,
  type ExecutionSummary,
  type ExecutorClient,
  type ExecutorHealth,
  ExecutorUnavailableError,
  executionKey,
  type InputRequest,
  type KillCause,
  type SignalRequest,
  SignalUnsupportedError,
  StillRunningError,
} from "#runtime/executor-client.ts";
import { retainedBytes } from "#runtime/link/limits.ts";
import { SimulatedExecution } from "#runtime/testing/simulated-execution.ts";
import type { SimulatedProgram } from "#runtime/testing/simulated-program.ts";
import type { Clock, Random } from "#system/ports.ts";

export type ExecutorMethod = "health" | "execute" | "watch" | "list" | "cancel" | "acknowledge" | "forget" | "input";

export interface SimulatedExecutorOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** Returns the program to run for a request. Called once for each start. */
  readonly program: (request: ExecuteRequest) => SimulatedProgram;
  /** Receives the files that programs write. If omitted, a program that writes a file fails. */
  readonly writeFile?: (path: string, content: Uint8Array) => Promise<void>;
  /** Defaults to the amount that the contract requires of a server. */
  readonly retainedBytes?: number;
  /** Called before a method takes effect. If it throws, the call fails with that error and has no effect. */
  readonly before?: (method: ExecutorMethod, id?: ExecutionId) => void | Promise<void>;
  /** Called after a method took effect. Throwing simulates a lost response. Not called for `watch`. */
  readonly after?: (method: ExecutorMethod, id?: ExecutionId) => void | Promise<void>;
}

/**
 * Implements the contract of {@link ExecutorClient} and passes the same tests as the real executor. It adds
 * {@link crash}, {@link boot}, configurable health, and a start count that survives crashes.
 */
export class SimulatedExecutor implements ExecutorClient {
  readonly #options: SimulatedExecutorOptions;
  readonly #starts = new Map<string, number>();
  #executions = new Map<string, SimulatedExecution>();
  #finishedAttempts = new FinishedAttempts();
  #up = true;
  #bootId: string;
  #bootTime: number;
  #health = { healthy: true, message: "" };

  constructor(options: SimulatedExecutorOptions) {
    this.#options = options;
    this.#bootId = options.random.uuid();
    this.#bootTime = options.clock.now();
  }

  /**
   * The number of starts of each attempt across all boots, by {@link executionKey}. A count above 1 violates the
   * guarantee.
   */
  get starts(): ReadonlyMap<string, number> {
    return this.#starts;
  }

  /** Attempts whose processes would exist now. */
  get running(): readonly ExecutionId[] {
    return [...this.#executions.values()].filter((execution) => !execution.isFinished).map((execution) => execution.id);
  }

  get bootId(): string {
    return this.#bootId;
  }

  setHealth(health: Omit<ExecutorHealth, "bootId" | "bootTime">): void {
    this.#health = health;
  }

  /** Simulates a crash of the executor and its processes. Every call and open watch fails until {@link boot}. */
  crash(): void {
    this.#up = false;
    for (const execution of this.#executions.values()) execution.crash();
    this.#executions = new Map();
    this.#finishedAttempts = new FinishedAttempts();
  }

  /** Restarts the executor with a new boot id and no state. */
  boot(): void {
    if (this.#up) this.crash();

    this.#up = true;
    this.#bootId = this.#options.random.uuid();
    this.#bootTime = this.#options.clock.now();
  }

  health(_signal?: AbortSignal): Promise<ExecutorHealth> {
    return this.#call("health", undefined, () => ({
      ...this.#health,
      bootId: this.#bootId,
      bootTime: this.#bootTime,
    }));
  }

  /** Simulated programs use no resources. */
  async account(): Promise<undefined> {}

  execute(request: ExecuteRequest): Promise<{ readonly alreadyRunning: boolean }> {
    return this.#call("execute", request, () => {
      if (request.bootId !== this.#bootId) throw new BootIdChangedError(request.bootId);

      checkRequest(request);
      const key = executionKey(request);
      if (this.#executions.has(key)) return { alreadyRunning: true };
      if (this.#finishedAttempts.has(request)) throw new AttemptEndedError(request);

      this.#finishedAttempts.add({ runUid: request.runUid, attempt: request.attempt - 1 });
      this.#starts.set(key, (this.#starts.get(key) ?? 0) + 1);
      const execution = new SimulatedExecution(request, this.#options.program(request), {
        clock: this.#options.clock,
        retainedBytes: this.#options.retainedBytes ?? retainedBytes,
        writeFile: this.#options.writeFile ?? rejectFileWrites,
      });
      this.#executions.set(key, execution);
      execution.start();
      return { alreadyRunning: false };
    });
  }

  async watch(
    id: ExecutionId,
    fromSeq: number,
    onEvent: (event: ExecutionEvent) => void | Promise<void>,
    signal?: AbortSignal,
    taken?: () => number,
  ): Promise<void> {
    await this.#options.before?.("watch", id);
    this.#assertUp();
    const execution = this.#executions.get(executionKey(id));
    if (execution === undefined) throw new ExecutionNotFoundError(id);

    await execution.deliver(fromSeq, onEvent, signal, taken);
  }

  acknowledge(id: ExecutionId, seq: number): Promise<void> {
    return this.#call("acknowledge", id, () => this.#executions.get(executionKey(id))?.acknowledge(seq));
  }

  list(): Promise<readonly ExecutionSummary[]> {
    return this.#call("list", undefined, () => [...this.#executions.values()].map((execution) => execution.summary()));
  }

  cancel(id: ExecutionId, graceMs: number, cause: KillCause = "cancelled"): Promise<void> {
    return this.#call("cancel", id, () => {
      this.#finishedAttempts.add(id);
      return Promise.all(this.#matching(id).map((execution) => execution.kill(graceMs, cause))).then(() => {});
    });
  }

  /** Accepts and discards input, because simulated programs never read it. */
  input(request: InputRequest): Promise<number> {
    return this.#call("input", request, () => {
      if (!this.#executions.has(executionKey(request))) throw new ExecutionNotFoundError(request);
      return request.offset + request.data.byteLength;
    });
  }

  /** Simulated programs have no signal handlers, so this executor supports no signal. */
  signal(request: SignalRequest): Promise<void> {
    return Promise.reject(new SignalUnsupportedError(request.signal));
  }

  forget(id: ExecutionId): Promise<void> {
    return this.#call("forget", id, () => {
      const known = this.#matching(id);
      const running = known.find((execution) => !execution.isFinished);
      if (running !== undefined) throw new StillRunningError(running.id);
      if (known.length > 0) this.#finishedAttempts.add(id);

      for (const execution of known) {
        this.#executions.delete(executionKey(execution.id));
        execution.forget();
      }
    });
  }

  /** Returns the specified execution or, for an attempt with operations, all of its operations. */
  #matching(id: ExecutionId): readonly SimulatedExecution[] {
    const exactMatch = this.#executions.get(executionKey(id));
    if (exactMatch !== undefined) return [exactMatch];
    if (id.operation !== undefined) return [];
    return [...this.#executions.values()].filter((one) => one.id.runUid === id.runUid && one.id.attempt === id.attempt);
  }

  async #call<T>(method: ExecutorMethod, id: ExecutionId | undefined, effect: () => T | Promise<T>): Promise<T> {
    await this.#options.before?.(method, id);
    this.#assertUp();
    const boot = this.#bootId;
    const result = await effect();
    await this.#options.after?.(method, id);
    this.#assertUp(boot);
    return result;
  }

  /** A call interrupted by a crash gets no response, even if the executor has restarted. */
  #assertUp(boot = this.#bootId): void {
    if (!this.#up) throw new ExecutorUnavailableError("the simulated executor is down");
    if (boot !== this.#bootId) throw new ExecutorUnavailableError("the simulated executor restarted during the call");
  }
}

async function rejectFileWrites(): Promise<void> {
  throw new Error("this simulation has no files: pass writeFile to the executor");
}
