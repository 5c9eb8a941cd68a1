import { hash } from "node:crypto";
import type { CodeEvent, CodeLanguage } from "#api/sessions/code.ts";
import { ExecutorCalls } from "#runtime/agent/executor-calls.ts";
import type {
  ExecuteRequest,
  ExecutionExit,
  ExecutionId,
  ExecutorClient,
  OutputStream,
} from "#runtime/executor-client.ts";
import type { Clock } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { launchOf } from "./launch.ts";
import { type InterpreterMessage, type InterpreterRequest, MessageReader, ProtocolError } from "./protocol.ts";

export interface InterpreterDeps {
  readonly clock: Clock;
  readonly executor: ExecutorClient;
  /** Aborted when the session closes. */
  readonly closed: AbortSignal;
}

/** Receives the events of a call. The interpreter is paused until the promise resolves. */
export type CodeListener = (events: readonly CodeEvent[]) => Promise<void>;

interface Call {
  readonly count: number;
  readonly listener: CodeListener;
  readonly done: PromiseWithResolvers<void>;
  /** The streams that have not reported the end of the call. */
  readonly open: Set<OutputStream>;
  isStarted: boolean;
  isInterrupted: boolean;
  /** An interrupt is on its way. More would pile up if the interpreter does not read its input. */
  isSignalling?: boolean;
}

/** The amount of the latest output that is kept between calls. Each piece counts as at least 64 characters. */
const maxBacklogCharacters = 64 * 1024;
const discardedResult: CodeEvent = {
  type: "text",
  stream: "stderr",
  text: "kruntimes: a result was discarded, because it was displayed between two calls\n",
};
/** An executor that does not respond for this long has lost its interpreters. */
const executorTimeoutMs = 60_000;
const flushTimeoutMs = 5000;

/** One interpreter process. It is user code, so the executor runs it like any command of the session. */
export class Interpreter {
  /** Resolves when the interpreter accepts code, or has ended. */
  readonly ready: Promise<void>;
  readonly #deps: InterpreterDeps;
  readonly #id: ExecutionId & { readonly operation: string };
  readonly #executor: ExecutorCalls;
  readonly #killed = new AbortController();
  readonly #language: CodeLanguage;
  readonly #readers: Record<OutputStream, MessageReader>;
  readonly #ready = Promise.withResolvers<void>();
  readonly #backlog: Extract<CodeEvent, { type: "text" }>[] = [];
  #backlogCharacters = 0;
  #isReady = false;
  #end: string | undefined;
  #call: Call | undefined;
  /** One callback for each unanswered request to flush, oldest first. */
  readonly #flushes: (() => void)[] = [];
  #count = 0;
  #signals = 0;
  #inputBytes = 0;
  /** Input and signals are sent in order, so that a late interrupt cannot reach the next call. */
  #sent: Promise<unknown>;

  constructor(deps: InterpreterDeps, language: CodeLanguage, request: ExecuteRequest & { readonly operation: string }) {
    const { runUid, attempt, operation } = request;
    this.#deps = deps;
    this.#id = { runUid, attempt, operation };
    this.#language = language;
    this.ready = this.#ready.promise;
    const marker = hash("sha256", runUid + operation).slice(0, 16);
    this.#readers = { stdout: new MessageReader("stdout", marker), stderr: new MessageReader("stderr", marker) };
    const { args, program } = launchOf(language, marker);
    this.#executor = new ExecutorCalls(deps, AbortSignal.any([deps.closed, this.#killed.signal]), {
      timeoutMs: executorTimeoutMs,
    });
    this.#sent = this.#executor.execute({ ...request, args, input: true });
    this.#sent.then(() => this.#watch()).catch((error: unknown) => this.kill(`was lost: ${errorMessage(error)}`));
    this.#write(program);
  }

  /** How the interpreter ended, as the rest of a sentence. Undefined while it is running. */
  get end(): string | undefined {
    return this.#end;
  }

  /** The number of calls so far. */
  get count(): number {
    return this.#count;
  }

  /** Resolves when the code has finished, or the interpreter has ended. The interpreter must be ready and idle. */
  async run(source: string, env: Readonly<Record<string, string>>, listener: CodeListener): Promise<void> {
    const count = ++this.#count;
    const done = Promise.withResolvers<void>();
    const open = new Set<OutputStream>(["stdout", "stderr"]);
    this.#call = { count, listener, done, open, isStarted: false, isInterrupted: false };
    if (this.#backlog.length > 0) void listener(this.#backlog.splice(0));

    this.#backlogCharacters = 0;
    this.#request({ type: "run", count, source, env });
    await done.promise;
  }

  /**
   * Flushes the open files of an idle Python interpreter, within a time limit. Node.js writes its buffers
   * automatically.
   */
  async flush(): Promise<void> {
    if (this.#language !== "python" || this.#count === 0 || this.#call !== undefined || this.#end !== undefined) return;

    const { promise, resolve } = Promise.withResolvers<void>();
    this.#flushes.push(resolve);
    this.#request({ type: "flush" });
    await promise.finally(this.#deps.clock.after(flushTimeoutMs, resolve));
  }

  /** Interrupts the current call. A call that has not started yet is interrupted when it starts. */
  interrupt(): void {
    const call = this.#call;
    if (call === undefined) return;

    call.isInterrupted = true;
    if (!call.isStarted || call.isSignalling) return;

    call.isSignalling = true;
    // Python and subprocesses react to the signal, and JavaScript reacts to the request.
    const signal = { ...this.#id, signal: "SIGINT", requestId: `${++this.#signals}` };
    this.#send(() => this.#deps.executor.signal(signal));
    this.#request({ type: "interrupt", count: call.count });
    void this.#sent.then(() => {
      call.isSignalling = false;
    });
  }

  /**
   * Kills the interpreter and its subprocesses.
   * @param end see {@link end}
   */
  async kill(end: string): Promise<void> {
    if (this.#end !== undefined) return;

    this.#end = end;
    this.#ready.resolve();
    this.#call?.done.resolve();
    this.#call = undefined;
    for (const resolve of this.#flushes.splice(0)) resolve();
    this.#killed.abort();
    // The end of a session kills all its processes. If only the agent stops, the next agent must find the interpreter.
    if (!this.#deps.closed.aborted) await discard(this.#deps.executor, this.#id);
  }

  #request(request: InterpreterRequest): void {
    this.#write(Buffer.from(`${JSON.stringify(request)}\n`));
  }

  #write(data: Buffer): void {
    const offset = this.#inputBytes;
    this.#inputBytes += data.length;
    this.#send(() => this.#deps.executor.input({ ...this.#id, offset, data }));
  }

  /** Errors are ignored: the watch reports a lost process, and a timeout kills an interpreter that does not react. */
  #send(call: () => Promise<unknown>): void {
    this.#sent = this.#sent.then(() => this.#executor.retry(call)).catch(() => {});
  }

  async #watch(): Promise<void> {
    await this.#executor.watch(this.#id, async (event) => {
      if (event.kind === "output") await this.#read(event.stream, event.bytes);
      if (event.kind === "exited") void this.kill(this.#describe(event.exit));
    });
    await this.kill("was stopped, because the session ended");
  }

  async #read(stream: OutputStream, bytes: Uint8Array): Promise<void> {
    if (this.#end !== undefined) return;

    const call = this.#call;
    const events: CodeEvent[] = [];
    try {
      for (const message of this.#readers[stream].read(bytes)) this.#take(message, stream, events);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;

      void this.kill(`was stopped, because it sent an invalid message (${error.message})`);
      return;
    }

    const delivered = call?.listener(events);
    if (call?.open.size !== 0) return delivered;

    this.#call = undefined;
    call.done.resolve();
  }

  #take(message: InterpreterMessage, stream: OutputStream, events: CodeEvent[]): void {
    const call = this.#call;
    switch (message.type) {
      case "ready":
        this.#isReady = true;
        this.#ready.resolve();
        return;
      case "started":
        if (call === undefined || call.isStarted) return;

        call.isStarted = true;
        if (call.isInterrupted) this.interrupt();
        return;
      case "done":
        call?.open.delete(stream);
        return;
      case "flushed":
        this.#flushes.shift()?.();
        return;
      case "text":
        if (call === undefined) this.#keep(message);
        else events.push(message);
        return;
      default:
        if (call?.isStarted && call.open.has(stream)) events.push(message);
        else if (message.type === "result") this.#take(discardedResult, stream, events);
    }
  }

  #keep(event: Extract<CodeEvent, { type: "text" }>): void {
    const cost = (text = "") => Math.max(64, text.length);
    this.#backlog.push(event);
    this.#backlogCharacters += cost(event.text);
    while (this.#backlogCharacters > maxBacklogCharacters && this.#backlog.length > 1) {
      this.#backlogCharacters -= cost(this.#backlog.shift()?.text);
    }
  }

  #describe({ cause, exitCode, signal, outOfMemory, message, breach }: ExecutionExit): string {
    if (cause === "start-failed") return `could not start: ${message}`;
    if (cause !== "exited") return "was stopped by the runtime container";

    const limit = breach === undefined ? "" : `: ${breach.message}`;
    if (outOfMemory) return `ran out of memory (OOMKilled)${limit}`;
    if (breach !== undefined) return `exceeded a limit${limit}`;

    const how = signal === undefined ? `exited with code ${exitCode}` : `was killed by ${signal}`;
    if (this.#isReady) return how;

    const program = this.#language === "python" ? "python3" : "node";
    if (exitCode === 127) return `could not start, because ${program} is not in PATH; use a Runtime whose image has it`;

    const output = this.#backlog.map(({ text }) => text).join("");
    return `${how} while it was starting: ${output.slice(-2000).trim().toWellFormed()}`;
  }

  /** Whether the interpreter ever accepted code. */
  get hasStarted(): boolean {
    return this.#isReady;
  }
}

/**
 * Kills the processes of an interpreter, and removes it from the executor. If that fails, the end of the session does
 * both.
 */
export async function discard(executor: ExecutorClient, id: ExecutionId): Promise<void> {
  await executor
    .cancel(id, 0)
    .then(() => executor.forget(id))
    .catch(() => {});
}
