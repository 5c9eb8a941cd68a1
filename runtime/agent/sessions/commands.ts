import { errorMessage } from "#api/error-message.ts";
import type { CommandOperation, TerminalSize } from "#api/session-api.ts";
import { type Cancel, type Clock, sleep } from "#kube/ports.ts";
import {
  type ExecuteRequest,
  type ExecutionEvent,
  type ExecutionId,
  ExecutionNotFoundError,
  type ExecutorClient,
  ExecutorUnavailableError,
} from "#runtime/executor-client.ts";
import { Semaphore } from "../semaphore.ts";
import { dequeuedEvent, lastEventOf, startFailureOf } from "./command-result.ts";
import type { Operation, OperationEvent } from "./operation.ts";
import type { SessionPaths } from "./paths.ts";
import { shellArguments } from "./shell.ts";

export interface CommandDeps {
  readonly clock: Clock;
  readonly executor: ExecutorClient;
  /** The base of every command's request. Its working directory is the session's directory. */
  readonly base: ExecuteRequest;
  readonly parallelism: number;
  readonly queueSize: number;
  /** The default timeout of a command, in milliseconds. */
  readonly timeoutMs: number;
  /** The default timeout of a terminal, if it has one. */
  readonly terminalTimeoutMs: number | undefined;
}

/** Bytes for a command's standard input, or a new size for its terminal. */
export interface CommandInput {
  readonly offset: number;
  readonly data: Buffer;
  readonly end?: boolean;
  readonly terminal?: TerminalSize;
}

const killGraceMs = 2000;
const retryMs = 50;
/** An executor that does not answer for this long has lost its commands. */
const executorTimeoutMs = 60_000;

/** Queues the commands of one session, runs them in the executor, and enforces their timeouts. */
export class Commands {
  readonly #deps: CommandDeps;
  readonly #paths: SessionPaths;
  readonly #closed: AbortSignal;
  readonly #slots: Semaphore;

  /** @param closed aborted when the session closes */
  constructor(deps: CommandDeps, paths: SessionPaths, closed: AbortSignal) {
    this.#deps = deps;
    this.#paths = paths;
    this.#closed = closed;
    this.#slots = new Semaphore(deps.parallelism);
  }

  get isQueueFull(): boolean {
    return !this.#slots.hasFreeSlot && this.#slots.queueLength >= this.#deps.queueSize;
  }

  /** The commands of this session that the executor still has from before a restart of the agent. */
  async findExisting(): Promise<Pick<Operation, "id" | "digest">[]> {
    const { runUid, attempt } = this.#deps.base;
    return (await this.#deps.executor.list()).flatMap(({ operation, ...id }) => {
      if (operation === undefined || id.runUid !== runUid || id.attempt !== attempt) return [];
      const dot = operation.lastIndexOf(".");
      return [{ id: operation.slice(0, dot), digest: operation.slice(dot + 1) }];
    });
  }

  /** Runs a command to its end. An explicit timeout includes the time in the queue, and a default timeout does not. */
  async run(operation: Operation, command: CommandOperation): Promise<void> {
    const { timeoutMs, terminalTimeoutMs } = this.#deps;
    const defaultMs = operation.terminal ? terminalTimeoutMs : timeoutMs;
    const hasDefault = command.timeoutMs === undefined && !operation.background;
    const clearTimeout = this.#stopAfter(operation, command.timeoutMs);
    try {
      if (operation.needsTurn && !(await this.#slots.acquire(AbortSignal.any([operation.stopped, this.#closed])))) {
        if (!this.#closed.aborted) operation.add(dequeuedEvent(operation.stopped.reason));
        return;
      }
      if (await this.#start(operation, command)) await this.#follow(operation, hasDefault ? defaultMs : undefined);
      if (operation.needsTurn) this.#slots.release();
    } finally {
      clearTimeout();
    }
  }

  /** Follows a command from {@link findExisting} to its end. */
  async resume(operation: Operation): Promise<void> {
    operation.state = "Running";
    if (operation.needsTurn && !(await this.#slots.acquire(this.#closed))) return;
    await this.#follow(operation, operation.background ? undefined : this.#deps.terminalTimeoutMs);
    if (operation.needsTurn) this.#slots.release();
  }

  /** @returns how many bytes of input the command has received */
  input(operation: Operation, input: CommandInput): Promise<number> {
    // The command may still be queued, and a running command may leave its input unread for any length of time.
    const isWaiting = (error: unknown) =>
      operation.state !== "Done" &&
      (error instanceof ExecutionNotFoundError || error instanceof ExecutorUnavailableError);
    return this.#retry(() => this.#deps.executor.input({ ...this.#id(operation), ...input }), isWaiting);
  }

  /** Lets the executor discard the output that the client has received. */
  acknowledge(operation: Operation): void {
    const call = () => this.#deps.executor.acknowledge(this.#id(operation), operation.acknowledged);
    this.#retry(call).catch(() => {}); // the command's watch reports a lost executor
  }

  forget(operation: Operation): void {
    this.#deps.executor.forget(this.#id(operation)).catch(() => {}); // the end of the session forgets everything
  }

  /** @returns whether the executor accepted the command */
  async #start(operation: Operation, command: CommandOperation): Promise<boolean> {
    operation.state = "Running";
    const { base, executor } = this.#deps;
    const { directory, terminal, input } = command;
    try {
      const request: ExecuteRequest = {
        ...base,
        ...this.#id(operation),
        workingDir: this.#paths.commandDirectory(directory),
        args: command.argv ?? shellArguments(command.shell ?? ""),
        env: { ...base.env, ...(terminal && { TERM: "xterm-256color" }), ...command.env },
        ...(input && { input }),
        ...(terminal && { terminal }),
      };
      await this.#retry(() => executor.execute(request));
      return true;
    } catch (error) {
      operation.add({ type: "failed", seq: 1, ...startFailureOf(error) });
      return false;
    }
  }

  /** Passes the events of a running command to its operation until the command ends. */
  async #follow(operation: Operation, timeoutMs: number | undefined): Promise<void> {
    const { executor } = this.#deps;
    const { stopped } = operation;
    const id = this.#id(operation);
    // If this fails, the end of the session kills the command.
    const kill = () => void this.#retry(() => executor.cancel(id, killGraceMs, stopped.reason)).catch(() => {});
    if (stopped.aborted) kill();
    else stopped.addEventListener("abort", kill, { once: true });
    const clearTimeout = this.#stopAfter(operation, timeoutMs);
    let seen = operation.acknowledged;
    const onEvent = (event: ExecutionEvent) => {
      if (event.seq <= seen) return;
      seen = event.seq;
      operation.add(operationEventOf(event));
    };
    try {
      await this.#retry(() =>
        executor.watch(id, operation.acknowledged + 1, onEvent, this.#closed, () => operation.acknowledged),
      );
    } catch (error) {
      if (this.#closed.aborted) return;
      const message = errorMessage(error);
      operation.add({ type: "failed", seq: seen + 1, reason: "Lost", message });
    } finally {
      clearTimeout();
      stopped.removeEventListener("abort", kill);
    }
  }

  #stopAfter(operation: Operation, ms: number | undefined): Cancel {
    return ms === undefined ? () => {} : this.#deps.clock.after(ms, () => operation.stop("timed-out"));
  }

  #id({ id, digest }: Operation): ExecutionId & { readonly operation: string } {
    const { runUid, attempt } = this.#deps.base;
    return { runUid, attempt, operation: `${id}.${digest}` };
  }

  /**
   * Repeats a call while the executor is unavailable. Every call to the executor is idempotent.
   * @param isWaiting selects errors that are retried without a deadline
   */
  async #retry<T>(call: () => Promise<T>, isWaiting = (_error: unknown) => false): Promise<T> {
    const { clock } = this.#deps;
    const deadline = clock.monotonic() + executorTimeoutMs;
    for (;;) {
      try {
        return await call();
      } catch (error) {
        const isRetryable = error instanceof ExecutorUnavailableError && clock.monotonic() <= deadline;
        if (this.#closed.aborted || !(isRetryable || isWaiting(error))) throw error;
        await sleep(clock, retryMs, this.#closed);
      }
    }
  }
}

function operationEventOf(event: ExecutionEvent): OperationEvent {
  const { seq } = event;
  if (event.kind === "started") return { type: "started", seq };
  if (event.kind === "output") return { type: "output", seq, stream: event.stream, data: event.bytes };
  return lastEventOf(event.exit, seq);
}
