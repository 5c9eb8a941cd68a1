import type {
  CommandOperation,
  OperationInfo,
  SessionFile,
  SessionOperation,
  SessionResult,
} from "#api/sessions/api.ts";
import type { ProcessInfo, SignalName } from "#api/sessions/processes.ts";
import { readAll } from "#files/bytes.ts";
import type { Random } from "#system/ports.ts";
import { millisecondsOf } from "../durations.ts";
import { rejectUnknownOptions } from "../options.ts";
import type { SessionConnection } from "./connection.ts";
import { OperationFailedError, withOutput } from "./errors.ts";
import { codeInterpreter } from "./remote-code.ts";
import { fileMethods } from "./remote-files.ts";
import { bytesOf } from "./remote-input.ts";
import type { RemoteOperation } from "./remote-operation.ts";
import type { CommandOptions, Content, OutputPiece, Sandbox, SessionCommand, SpawnOptions } from "./sandbox.ts";

/**
 * The maximum output that {@link Sandbox.exec} buffers, in bytes. More output is an error. {@link Sandbox.spawn} has no
 * limit.
 */
const maxOutputBytes = 64 * 1024 * 1024;

const commandOptionNames = ["directory", "env", "input", "shell", "timeoutSeconds", "signal", "id"];

/** Implements a session's operations over its connection, through either the API server or the gateway. */
export class ConnectedSession implements Sandbox {
  readonly #connection: SessionConnection;
  readonly #random: Random;
  readonly #drain: () => Promise<unknown>;
  readonly #code = codeInterpreter((content, signal) => this.#begin(content, signal));
  readonly runCode = this.#code.runCode;
  readonly createContext = this.#code.createContext;
  readonly listContexts = this.#code.listContexts;
  readonly restartContext = this.#code.restartContext;
  readonly removeContext = this.#code.removeContext;
  readonly interrupt = this.#code.interrupt;
  readonly #files = fileMethods(this, (content, signal) => this.#begin(content, signal));
  readonly stat = this.#files.stat;
  readonly exists = this.#files.exists;
  readonly watch = this.#files.watch;
  readonly uploadFolder = this.#files.uploadFolder;
  readonly downloadFolder = this.#files.downloadFolder;

  /** @param drain asks the session's Run to end */
  constructor(connection: SessionConnection, random: Random, drain: () => Promise<unknown>) {
    this.#connection = connection;
    this.#random = random;
    this.#drain = drain;
  }

  async exec(command: string | readonly string[], options: CommandOptions = {}) {
    rejectUnknownOptions(options, commandOptionNames);
    const { input } = options;
    const operation = this.#beginCommand(command, { ...options, input: input !== undefined });
    if (input !== undefined) this.#feed(operation, input);

    const running = this.#command(operation);
    const pieces: Record<OutputPiece["stream"], Buffer[]> = { stdout: [], stderr: [] };
    const text = (stream: OutputPiece["stream"]) => Buffer.concat(pieces[stream]).toString("utf8");
    const output = () => ({ stdout: text("stdout"), stderr: text("stderr") });
    let size = 0;
    for await (const { stream, data } of running.output) {
      size += data.byteLength;
      if (size > maxOutputBytes) {
        const error = new RangeError(
          `the command printed more than ${maxOutputBytes} bytes; use spawn() to stream larger output`,
        );
        operation.abandon(error);
        throw Object.assign(error, output());
      }

      pieces[stream].push(data);
    }

    const result = await running.result.catch((error: unknown) => Promise.reject(withOutput(error, output())));
    return { ...result, ...output() };
  }

  spawn(command: string | readonly string[], options: SpawnOptions = {}): SessionCommand {
    rejectUnknownOptions(options, [...commandOptionNames, "terminal", "background"]);
    return this.#command(this.#beginCommand(command, options));
  }

  #beginCommand(command: string | readonly string[], options: SpawnOptions): RemoteOperation {
    const { directory, env, signal, input, terminal, background, shell, id } = options;
    const timeoutMs = millisecondsOf(options, "timeout");
    signal?.throwIfAborted();
    const content = {
      ...programOf(command, shell),
      ...(directory !== undefined && { directory }),
      ...(env !== undefined && { env }),
      ...(timeoutMs !== undefined && { timeoutMs: Math.ceil(timeoutMs) }),
      ...(input && { input }),
      ...(terminal !== undefined && { terminal }),
      ...(background && { background }),
    };
    return this.#begin({ command: content }, signal, id);
  }

  attach(id: string): SessionCommand {
    return this.#command(this.#connection.begin(id, undefined));
  }

  operations(): Promise<readonly OperationInfo[]> {
    return this.#connection.list();
  }

  async listProcesses(): Promise<readonly ProcessInfo[]> {
    return (await this.#execute({ listProcesses: {} })).processes ?? [];
  }

  async signal(id: string, name: SignalName = "SIGTERM"): Promise<void> {
    await this.#execute({ signal: { id, name } });
  }

  async readFile(path: string): Promise<Buffer> {
    return readAll(this.readStream(path));
  }

  async *readStream(path: string, range: { readonly offset?: number; readonly length?: number } = {}) {
    rejectUnknownOptions(range, ["offset", "length"]);
    const operation = this.#begin({ readFile: { path, ...range } });
    try {
      for await (const { data } of operation.output()) yield data;
      await operation.result;
    } finally {
      operation.abandon(new Error("the stream was closed"));
    }
  }

  async writeFile(path: string, content: Content, options: { readonly mode?: number; readonly append?: boolean } = {}) {
    rejectUnknownOptions(options, ["mode", "append"]);
    await this.#upload({ writeFile: { path, ...options } }, content);
  }

  async *listFiles(path = "."): AsyncGenerator<SessionFile> {
    for (let after: string | undefined; ; ) {
      const listFiles = { path, limit: 1000, ...(after !== undefined && { after }) };
      const { files = [], next } = await this.#execute({ listFiles });
      yield* files;
      if (next === undefined) return;

      after = next;
    }
  }

  async makeDirectory(path: string): Promise<void> {
    await this.#execute({ makeDirectory: { path } });
  }

  async remove(path: string): Promise<void> {
    await this.#execute({ remove: { path } });
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#execute({ rename: { from, to } });
  }

  async copy(from: string, to: string): Promise<void> {
    await this.#execute({ copy: { from, to } });
  }

  async extract(archive: Content, path = "."): Promise<void> {
    await this.#upload({ extract: { path } }, archive);
  }

  disconnect(): void {
    this.#connection.close();
  }

  async close(): Promise<void> {
    for (const { id } of this.#connection.running) this.#connection.cancel(id);
    await this.#drain().finally(() => this.#connection.close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #begin(content: SessionOperation, signal?: AbortSignal, id = this.#random.uuid()): RemoteOperation {
    const operation = this.#connection.begin(id, content);
    const abort = () => operation.abandon(signal?.reason);
    signal?.addEventListener("abort", abort, { once: true });
    const unsubscribe = () => signal?.removeEventListener("abort", abort);
    operation.result.then(unsubscribe, unsubscribe);
    return operation;
  }

  #execute(content: SessionOperation): Promise<SessionResult> {
    return this.#begin(content).result;
  }

  async #upload(content: SessionOperation, source: Content): Promise<void> {
    const operation = this.#begin(content);
    this.#feed(operation, source);
    await operation.result;
  }

  #feed(operation: RemoteOperation, source: Content): void {
    operation.input.feed(source).catch((error: unknown) => operation.abandon(error));
  }

  #command(operation: RemoteOperation): SessionCommand {
    const { id, input } = operation;
    const result = operation.result.then(({ exitCode, signal, message }) => {
      if (exitCode === undefined) throw new OperationFailedError("Conflict", `operation ${id} is not a command`);
      return { exitCode, ...(signal !== undefined && { signal }), ...(message !== undefined && { message }) };
    });
    result.catch(() => {}); // only callers that await the result see the error
    return {
      id,
      started: operation.started,
      output: operation.output(),
      result,
      write: (data) => input.write(bytesOf(data)),
      end: () => input.end(),
      resize: (size) => this.#connection.resize(id, size),
      cancel: () => this.#connection.cancel(id),
    };
  }
}

function programOf(command: string | readonly string[], shell: string | undefined): CommandOperation {
  if (typeof command === "string") return shell === undefined ? { shell: command } : { argv: [shell, "-c", command] };
  if (shell === undefined) return { argv: command };
  throw new TypeError("the option shell applies only to a command string; remove it, or pass the command as a string");
}
