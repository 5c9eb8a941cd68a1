import { hash } from "node:crypto";
import { constants } from "node:os";
import type { ApiStatus } from "#api/meta.ts";
import {
  type ClientMessage,
  type CommandOperation,
  decodeMessage,
  encodeMessage,
  type ServerMessage,
  type SessionFailure,
  type SessionOperation,
  sessionCloseCodes,
} from "#api/session-api.ts";
import type { Files } from "#files/port.ts";
import { type Clock, type Logger, sleep } from "#kube/ports.ts";
import { failure, type MessageSocket } from "#kube/transport.ts";
import type { Service } from "#runtime/agent/service.ts";
import {
  AttemptOverError,
  type ExecuteRequest,
  type ExecutionExit,
  type ExecutionId,
  ExecutionNotFoundError,
  type ExecutorClient,
  ExecutorUnavailableError,
  InvalidExecuteRequestError,
} from "#runtime/executor-client.ts";
import type { TextMask } from "#runtime/logs/text-mask.ts";
import { checkMessage, checkOperation } from "./check-message.ts";
import { FileOperations } from "./file-operations.ts";
import { maskMessage } from "./mask-message.ts";
import { Operation, type OperationEvent } from "./operation.ts";
import { Turns } from "./turns.ts";

export interface SessionDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly executor: ExecutorClient;
  readonly files: Files;
  /** Hides the values of Secrets in error messages. */
  readonly mask: TextMask;
  /** What every command is started with; its working directory is the one of the session. */
  readonly base: ExecuteRequest;
  readonly parallelism: number;
  readonly queueSize: number;
  /** Longest time of a command in milliseconds. `forTerminals` is absent where those have none. */
  readonly timeoutMs: number;
  readonly terminalTimeoutMs: number | undefined;
  /** Called whenever `busy` or `connected` changes. */
  readonly changed: () => void;
}

/** Operations that are over and whose clients have not taken the end; the oldest give way. */
const maxUntaken = 64;
/** Operations of all kinds at a time: each takes memory of the agent, which other Runs need as well. */
const maxAtWork = 256;
/** Ends the name of a terminal at the executor, which is all that the next agent learns of it. */
const terminalMark = "+tty";
const killGraceMs = 2000;
const retryMs = 50;
/** An executor that is silent for this long has lost what it did. */
const patienceMs = 60_000;

/**
 * A session: commands by the executor, files by the agent. The executor keeps the output of commands until the client has it, and
 * remembers which ids it has started: so an agent that starts again goes on where the last one was, and nothing runs twice.
 */
export class Session implements Service {
  readonly #deps: SessionDeps;
  readonly #turns: Turns;
  readonly #files: FileOperations;
  readonly #operations = new Map<string, Operation>();
  readonly #cancelled = new Map<string, AbortController>();
  readonly #clients = new Set<MessageSocket>();
  readonly #life = new AbortController();
  #isRefusing = false;

  constructor(deps: SessionDeps) {
    this.#deps = deps;
    this.#turns = new Turns(deps.parallelism, deps.queueSize);
    this.#files = new FileOperations(deps.files, deps.base.workingDir, this.#life.signal);
  }

  get busy(): number {
    return [...this.#operations.values()].filter(({ state }) => state !== "Done").length;
  }

  get connected(): number {
    return this.#clients.size;
  }

  async open(): Promise<void> {
    const { runUid, attempt } = this.#deps.base;
    for (const { operation, ...id } of await this.#deps.executor.list()) {
      if (operation === undefined || id.runUid !== runUid || id.attempt !== attempt) continue;
      const cut = operation.lastIndexOf(".");
      const about = {
        id: operation.slice(0, cut),
        digest: operation.slice(cut + 1),
        text: "",
        terminal: operation.endsWith(terminalMark),
        isCommand: true,
      };
      const found = this.#keep(about);
      found.state = "Running";
      const turn = found.terminal ? Promise.resolve() : this.#turns.take(this.#life.signal);
      void turn.then(() => this.#follow(found, this.#deps.terminalTimeoutMs));
    }
  }

  refuse(): void {
    this.#isRefusing = true;
  }

  close(reason: string): void {
    this.#isRefusing = true;
    this.#life.abort(new Error(reason));
    for (const client of this.#clients) client.close(sessionCloseCodes.ended, reason);
  }

  refusal(): ApiStatus | undefined {
    if (!this.#life.signal.aborted) return undefined;
    return failure(409, "Conflict", "the session has ended");
  }

  async connect(socket: MessageSocket): Promise<void> {
    this.#clients.add(socket);
    this.#deps.changed();
    const left = new AbortController();
    const attached = new Map<string, AbortController>();
    try {
      for await (const bytes of socket.messages()) {
        const { message, data } = decodeMessage<ClientMessage>(bytes);
        const problem = checkMessage(message);
        if (problem !== undefined) {
          socket.close(sessionCloseCodes.malformed, problem);
          return;
        }
        await this.#take(message, data, socket, attached, left.signal);
      }
    } catch (error) {
      if (error instanceof SyntaxError) socket.close(sessionCloseCodes.malformed, "a message does not begin with JSON");
      else this.#deps.logger.debug("a client of a session is gone", { error });
    } finally {
      left.abort();
      for (const one of attached.values()) one.abort();
      this.#clients.delete(socket);
      this.#deps.changed();
    }
  }

  async #take(
    message: ClientMessage,
    data: Buffer,
    socket: MessageSocket,
    attached: Map<string, AbortController>,
    left: AbortSignal,
  ): Promise<void> {
    const say = (answer: ServerMessage, bytes?: Uint8Array) =>
      socket.send(encodeMessage(maskMessage(answer, this.#deps.mask), bytes));
    if (message.type === "list") {
      const operations = [...this.#operations.values()].map(({ id, state, terminal, text }) => ({
        id,
        state,
        terminal,
        text,
      }));
      return say({ type: "operations", operations });
    }
    const { id } = message;
    const known = this.#operations.get(id);
    switch (message.type) {
      case "send":
      case "attach": {
        const operation = message.type === "send" ? this.#begin(id, message.operation) : known;
        if (operation === undefined || "reason" in operation) {
          const why = operation ?? { reason: "NotFound" as const, message: `there is no operation ${id}` };
          return say({ type: "failed", id, seq: 0, ...why });
        }
        await say({ type: "accepted", id });
        attached.get(id)?.abort();
        const reading = new AbortController();
        attached.set(id, reading);
        const { after = 0 } = message;
        if (after > 0) operation.acknowledge(after);
        void this.#deliver(operation, after, say, AbortSignal.any([reading.signal, left]))
          .catch(() => {}) // the client is gone
          .then(() => attached.get(id) === reading && attached.delete(id));
        return;
      }
      case "acknowledge":
        known?.acknowledge(message.seq);
        return;
      case "cancel":
        this.#cancelled.get(id)?.abort();
        return;
      case "input":
      case "resize":
        // Not awaited: a program that reads nothing must not hold up the others. The client waits for `taken`.
        if (known !== undefined) void this.#input(known, message, data, say).catch(() => {});
        return;
      default:
        message satisfies never;
    }
  }

  async #deliver(
    operation: Operation,
    after: number,
    say: (message: ServerMessage, data?: Uint8Array) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void> {
    const { id } = operation;
    for await (const event of operation.after(after, signal)) {
      if (event.type === "output") {
        const { data, ...head } = event;
        await say({ id, ...head }, data);
      } else await say({ id, ...event });
    }
  }

  async #input(
    { id, digest, isCommand }: Operation,
    message: Extract<ClientMessage, { type: "input" | "resize" }>,
    data: Buffer,
    say: (message: ServerMessage) => Promise<void>,
  ): Promise<void> {
    const upload = this.#files.upload(id);
    if (upload !== undefined) {
      if (message.type !== "input") return;
      await say({ type: "taken", id, offset: await upload.take(message.offset, data, message.end ?? false) });
      return;
    }
    if (!isCommand) return; // it is over, or takes none
    const target = { ...this.#id(id, digest), data };
    const request =
      message.type === "input"
        ? { ...target, offset: message.offset, end: message.end ?? false }
        : { ...target, offset: 0, terminal: { columns: message.columns, rows: message.rows } };
    const offset = await this.#asked(() => this.#deps.executor.input(request), true);
    if (message.type === "input") await say({ type: "taken", id, offset });
  }

  /** The operation of that id; begins it if it is new. */
  #begin(id: string, asked: SessionOperation): Operation | { reason: SessionFailure; message: string } {
    const { command } = asked;
    const terminal = command?.terminal !== undefined;
    const digest = hash("sha256", JSON.stringify(asked), "base64url").slice(0, 12) + (terminal ? terminalMark : "");
    const known = this.#operations.get(id);
    if (known !== undefined) {
      if (known.digest === digest) return known;
      return { reason: "Conflict", message: `the id ${id} was used for something else; every operation needs its own` };
    }
    const problem = checkOperation(asked);
    if (problem !== undefined) return { reason: "Invalid", message: problem };
    if (this.#isRefusing) return { reason: "Finalizing", message: "the session ends and takes nothing new" };
    if (this.busy >= maxAtWork) {
      return {
        reason: "QueueFull",
        message: `${maxAtWork} operations are at work already; try again when one is done`,
      };
    }
    if (command !== undefined && !terminal && this.#turns.isFull) {
      const message = `${this.#deps.queueSize} commands wait already; try again when one is done`;
      return { reason: "QueueFull", message };
    }
    const text = command?.shell ?? command?.argv?.join(" ") ?? Object.keys(asked)[0] ?? "";
    const operation = this.#keep({ id, digest, text: text.slice(0, 200), terminal, isCommand: command !== undefined });
    void (command === undefined ? this.#doFiles(operation, asked) : this.#run(operation, command));
    this.#deps.changed();
    return operation;
  }

  #keep(about: ConstructorParameters<typeof Operation>[0]): Operation {
    const operation = new Operation(about, (one) => {
      if (one.isTaken) this.#forget(one);
      else if (one.isCommand && one.state === "Running") {
        const tell = () => this.#deps.executor.acknowledge(this.#id(one.id, one.digest), one.acknowledged);
        this.#asked(tell).catch(() => {}); // its watch notices an executor that is gone
      }
    });
    this.#operations.set(about.id, operation);
    const untaken = [...this.#operations.values()].filter(({ state }) => state === "Done");
    if (untaken.length > maxUntaken && untaken[0] !== undefined) this.#forget(untaken[0]);
    return operation;
  }

  #forget({ id, digest }: Operation): void {
    this.#operations.delete(id);
    this.#deps.executor.forget(this.#id(id, digest)).catch(() => {}); // the end of the session forgets all
  }

  async #doFiles(operation: Operation, asked: SessionOperation): Promise<void> {
    operation.state = "Running";
    const stop = this.#stopper(operation.id);
    await this.#files.perform(operation, asked, stop);
    this.#cancelled.delete(operation.id);
    this.#deps.changed();
  }

  async #run(operation: Operation, command: CommandOperation): Promise<void> {
    const stop = this.#stopper(operation.id);
    if (!operation.terminal && !(await this.#turns.take(stop))) {
      this.#end(operation, {
        type: "failed",
        seq: 1,
        reason: "Cancelled",
        message: "it was cancelled before its turn",
      });
      return;
    }
    try {
      operation.state = "Running";
      const { base } = this.#deps;
      const { directory, terminal, input } = command;
      const request: ExecuteRequest = {
        ...base,
        ...this.#id(operation.id, operation.digest),
        workingDir: directory === undefined || directory === "." ? base.workingDir : `${base.workingDir}/${directory}`,
        args: command.argv ?? ["sh", "-c", command.shell ?? ""],
        env: { ...base.env, ...(terminal && { TERM: "xterm-256color" }), ...command.env },
        ...(input && { input }),
        ...(terminal && { terminal }),
      };
      await this.#asked(() => this.#deps.executor.execute(request));
    } catch (error) {
      this.#end(operation, { type: "failed", seq: 1, ...startFailureOf(error) });
      if (!operation.terminal) this.#turns.give();
      return;
    }
    const { timeoutMs, terminalTimeoutMs } = this.#deps;
    const limit = operation.terminal ? terminalTimeoutMs : timeoutMs;
    await this.#follow(operation, command.timeoutMs ?? limit);
  }

  /** Takes the events of a command that runs until it has ended. */
  async #follow(operation: Operation, limitMs: number | undefined): Promise<void> {
    const { executor, clock } = this.#deps;
    const id = this.#id(operation.id, operation.digest);
    const stop = this.#stopper(operation.id);
    const kill = (cause: "cancelled" | "timed-out") => executor.cancel(id, killGraceMs, cause).catch(() => {}); // asked again at the end
    stop.addEventListener("abort", () => void kill("cancelled"), { once: true });
    if (stop.aborted) void kill("cancelled");
    const forgetTimer = limitMs === undefined ? () => {} : clock.after(limitMs, () => void kill("timed-out"));
    let seen = operation.acknowledged;
    try {
      await this.#asked(() =>
        executor.watch(
          id,
          operation.acknowledged + 1,
          (event) => {
            if (event.seq <= seen) return;
            seen = event.seq;
            if (event.kind === "started") operation.add({ type: "started", seq: seen });
            else if (event.kind === "output")
              operation.add({ type: "output", seq: seen, stream: event.stream, data: event.bytes });
            else operation.add(endOf(event.exit, seen));
          },
          this.#life.signal,
          () => operation.acknowledged,
        ),
      );
    } catch (error) {
      if (this.#life.signal.aborted) return;
      const message = error instanceof Error ? error.message : String(error);
      operation.add({ type: "failed", seq: seen + 1, reason: "Lost", message });
    } finally {
      forgetTimer();
      this.#cancelled.delete(operation.id);
      if (!operation.terminal) this.#turns.give();
      this.#deps.changed();
    }
  }

  #end(operation: Operation, event: OperationEvent): void {
    operation.add(event);
    this.#cancelled.delete(operation.id);
    this.#deps.changed();
  }

  #stopper(id: string): AbortSignal {
    const known = this.#cancelled.get(id) ?? new AbortController();
    this.#cancelled.set(id, known);
    return known.signal;
  }

  #id(id: string, digest: string): ExecutionId & { readonly operation: string } {
    const { runUid, attempt } = this.#deps.base;
    return { runUid, attempt, operation: `${id}.${digest}` };
  }

  /** An executor that does not answer is asked again: every call may be repeated. */
  async #asked<T>(call: () => Promise<T>, isEarly = false): Promise<T> {
    const { clock } = this.#deps;
    const until = clock.monotonic() + patienceMs;
    for (;;) {
      try {
        return await call();
      } catch (error) {
        // Input may come before the command has had its turn.
        const again = error instanceof ExecutorUnavailableError || (isEarly && error instanceof ExecutionNotFoundError);
        if (!again || this.#life.signal.aborted || clock.monotonic() > until) throw error;
        await sleep(clock, retryMs, this.#life.signal);
      }
    }
  }
}

function startFailureOf(error: unknown): { reason: SessionFailure; message: string } {
  const message = error instanceof Error ? error.message : String(error);
  if (error instanceof AttemptOverError)
    return { reason: "AlreadyDone", message: "it was done before, and did not run again" };
  return { reason: error instanceof InvalidExecuteRequestError ? "Invalid" : "Lost", message };
}

function endOf(exit: ExecutionExit, seq: number): OperationEvent {
  const { cause, exitCode, signal, outOfMemory, message } = exit;
  switch (cause) {
    case "timed-out":
      return { type: "failed", seq, reason: "TimedOut", message: "it ran longer than its timeout and was ended" };
    case "cancelled":
      return { type: "failed", seq, reason: "Cancelled", message: "it was cancelled" };
    case "executor-stopped":
      return { type: "failed", seq, reason: "Lost", message: "the container of the Runtime ends" };
    case "exited":
    case "start-failed": {
      const number = signal === undefined ? 0 : (constants.signals[signal as keyof typeof constants.signals] ?? 0);
      const words = [outOfMemory ? "memory ran out (OOMKilled)" : "", message].filter(Boolean).join(": ");
      const result = {
        exitCode: exitCode ?? 128 + number,
        ...(signal !== undefined && { signal }),
        ...(words !== "" && { message: words }),
      };
      return { type: "completed", seq, result };
    }
  }
}
