import { posix } from "node:path";
import type { CommandOperation, TerminalSize } from "#api/sessions/api.ts";
import type { StopCause } from "#machines/session-operation/machine.ts";
import { deniedTmpAdvice } from "#runtime/agent/attempts/denied-tmp.ts";
import { ExecutorCalls } from "#runtime/agent/executor-calls.ts";
import {
  type ExecuteRequest,
  type ExecutionEvent,
  type ExecutionId,
  ExecutionNotFoundError,
  type ExecutionSummary,
  type ExecutorClient,
  ExecutorUnavailableError,
  executionKey,
} from "#runtime/executor-client.ts";
import { Tail } from "#runtime/logs/tail.ts";
import type { Clock } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { lastEventOf, startFailureOf } from "./command-result.ts";
import type { Operation, OperationEvent } from "./operation.ts";
import type { SessionPaths } from "./paths.ts";
import { shellArguments } from "./shell.ts";

export interface CommandDeps {
  readonly clock: Clock;
  readonly executor: ExecutorClient;
  /** The base of every command's request. Its working directory is the session's directory. */
  readonly base: ExecuteRequest;
  /**
   * The default directory of commands. It can be any directory of the container, so it must not become the session's
   * directory, in which the agent reads and writes files for clients.
   */
  readonly workingDir?: string | undefined;
}

/** Bytes for a command's standard input, or a new size for its terminal. */
export interface CommandInput {
  readonly offset: number;
  readonly data: Buffer;
  readonly end?: boolean;
  readonly terminal?: TerminalSize;
}

const killGraceMs = 2000;
/** The end of a command's output, in which a denied file in /tmp is searched. */
const searchedBytes = 4096;
/** Keeps a list of all commands below the size limit of a message. */
const maxDescriptionLength = 500;
/** An executor that does not respond for this long has lost its commands. */
const executorTimeoutMs = 60_000;

/** Makes the calls to the executor for the commands of one session. */
export class Commands {
  readonly #deps: CommandDeps;
  readonly #calls: ExecutorCalls;
  readonly #paths: SessionPaths;
  readonly #closed: AbortSignal;
  /** Resolves when the executor has accepted or rejected the command. */
  readonly #starts = new WeakMap<Operation, Promise<unknown>>();
  /** Resolves when the last {@link append} to the command has ended. */
  readonly #appends = new WeakMap<Operation, Promise<unknown>>();

  /** @param closed aborted when the session closes */
  constructor(deps: CommandDeps, paths: SessionPaths, closed: AbortSignal) {
    this.#deps = deps;
    this.#calls = new ExecutorCalls(deps, closed, { timeoutMs: executorTimeoutMs, outlivesSignal: true });
    this.#paths = paths;
    this.#closed = closed;
  }

  /** The commands of this session that the executor still has from before a restart of the agent. */
  async findExisting(): Promise<Pick<Operation, "id" | "digest" | "text">[]> {
    const { runUid, attempt } = this.#deps.base;
    return (await this.#deps.executor.list()).flatMap(({ operation, description = "", ...id }) => {
      if (operation === undefined || id.runUid !== runUid || id.attempt !== attempt) return [];
      // Only the agent's own processes, such as interpreters, have a colon in their names.
      if (operation.includes(":")) return [];

      const dot = operation.lastIndexOf(".");
      return [{ id: operation.slice(0, dot), digest: operation.slice(dot + 1), text: description.slice(0, 200) }];
    });
  }

  /** @returns how many bytes of input the command has received */
  input(operation: Operation, input: CommandInput): Promise<number> {
    // The command may still be queued, and a running command may leave its input unread for any length of time.
    const isWaiting = (error: unknown) =>
      operation.state !== "Done" &&
      (error instanceof ExecutionNotFoundError || error instanceof ExecutorUnavailableError);
    return this.#calls.retry((executor) => executor.input({ ...this.#id(operation), ...input }), isWaiting);
  }

  /**
   * Adds input after all earlier input.
   * @throws ExecutionNotFoundError if the command accepts no input
   */
  append(operation: Operation, input: Omit<CommandInput, "offset">): Promise<unknown> {
    const call = (fields: CommandInput) =>
      this.#calls.retry((executor) => executor.input({ ...this.#id(operation), ...fields }));
    const appending = Promise.allSettled([this.#starts.get(operation), this.#appends.get(operation)]).then(async () =>
      call({ ...input, offset: await call({ offset: 0, data: Buffer.alloc(0) }) }),
    );
    this.#appends.set(operation, appending);
    return appending;
  }

  /** Returns the commands whose process is running, each with its record at the executor. */
  async running(commands: readonly Operation[]): Promise<[Operation, ExecutionSummary][]> {
    await Promise.allSettled(commands.map((command) => this.#starts.get(command)));
    const summaries = await this.#calls.retry((executor) => executor.list());
    const byKey = new Map(summaries.map((summary) => [executionKey(summary), summary]));
    return commands.flatMap((command) => {
      const summary = byKey.get(executionKey(this.#id(command)));
      return summary === undefined || summary.exit !== undefined ? [] : [[command, summary]];
    });
  }

  async signal(operation: Operation, signal: string, requestId: string): Promise<void> {
    await Promise.allSettled([this.#starts.get(operation)]);
    await this.#calls.retry((executor) => executor.signal({ ...this.#id(operation), signal, requestId }));
  }

  /** Lets the executor discard the output that the client has received. */
  acknowledge(operation: Operation): void {
    const call = () => this.#deps.executor.acknowledge(this.#id(operation), operation.acknowledged);
    this.#calls.retry(call).catch(() => {}); // the command's watch reports a lost executor
  }

  forget(operation: Operation): void {
    // Ending the session discards all operations anyway.
    this.#deps.executor.forget(this.#id(operation)).catch(() => {});
  }

  /** If the executor cannot be reached, the end of the session kills the command. */
  kill(operation: Operation, cause: StopCause): void {
    this.#calls.cancel(this.#id(operation), killGraceMs, cause).catch(() => {});
  }

  /**
   * Sends STARTED to the operation when the executor has accepted the command, or ends the operation with a failure.
   */
  async execute(operation: Operation, command: CommandOperation): Promise<void> {
    const { base, workingDir } = this.#deps;
    const { directory, terminal, input } = command;
    try {
      const request: ExecuteRequest = {
        ...base,
        ...this.#id(operation),
        workingDir:
          directory === undefined && workingDir !== undefined
            ? posix.resolve(base.workingDir, workingDir)
            : this.#paths.commandDirectory(directory),
        args: command.argv ?? shellArguments(command.shell ?? ""),
        env: { ...base.env, ...(terminal && { TERM: "xterm-256color" }), ...command.env },
        description: (command.shell ?? command.argv?.join(" ") ?? "").slice(0, maxDescriptionLength).toWellFormed(),
        ...(input && { input }),
        ...(terminal && { terminal }),
      };
      const start = this.#calls.execute(request);
      this.#starts.set(operation, start);
      await start;
      operation.send({ type: "STARTED" });
    } catch (error) {
      operation.add({ type: "failed", seq: 1, ...startFailureOf(error) });
    }
  }

  /** Passes the events of a running command to its operation until the command ends. */
  async watch(operation: Operation): Promise<void> {
    let lastSeq = operation.acknowledged;
    const tail = this.#deps.base.deniesTmp ? new Tail(searchedBytes) : undefined;
    const onEvent = (event: ExecutionEvent) => {
      if (event.seq <= lastSeq) return;

      lastSeq = event.seq;
      if (event.kind === "output") tail?.push(event.bytes);
      operation.add(operationEventOf(event, tail));
    };

    try {
      await this.#calls.watch(this.#id(operation), onEvent, () => operation.acknowledged);
    } catch (error) {
      if (this.#closed.aborted) return;

      const message = errorMessage(error);
      operation.add({ type: "failed", seq: lastSeq + 1, reason: "Lost", message });
    }
  }

  #id({ id, digest }: Operation): ExecutionId & { readonly operation: string } {
    const { runUid, attempt } = this.#deps.base;
    return { runUid, attempt, operation: `${id}.${digest}` };
  }
}

function operationEventOf(event: ExecutionEvent, tail: Tail | undefined): OperationEvent {
  const { seq } = event;
  if (event.kind === "started") return { type: "started", seq, ...(event.pid !== undefined && { pid: event.pid }) };
  if (event.kind === "output") return { type: "output", seq, stream: event.stream, data: event.bytes };
  return lastEventOf(event.exit, seq, tail && deniedTmpAdvice(tail.text()));
}
