import { isUtf8 } from "node:buffer";
import { explainExitCode } from "#api/logs/exit-message.ts";
import { CallFailedError, type CallFailure, type FunctionCall, type FunctionResponse } from "./call.ts";
import type { Worker, WorkerConnection } from "./worker.ts";

export interface ShellLinkDeps {
  readonly connection: WorkerConnection;
  readonly maxAnswerBytes: number;
  /** A word that no output contains by chance. */
  readonly mark: () => string;
  /** Writes the body of a call to a file for the function to read. Returns its path, which contains no whitespace. */
  readonly writeInput: (body: Uint8Array) => Promise<string>;
}

const ready = "ready\n";

/**
 * Calls a function in one warm bash process that has loaded the function's file. The program is `programs/worker.sh`.
 */
export class ShellLink implements Worker {
  readonly #deps: ShellLinkDeps;
  readonly #disconnected = Promise.withResolvers<string>();
  #isDisconnected = false;
  #held: Buffer[] = [];
  #size = 0;
  #arrived = Promise.withResolvers<void>();
  #calls = 0;
  readonly memoryBytes = 0;

  constructor(deps: ShellLinkDeps) {
    this.#deps = deps;
    this.#arrived.promise.catch(() => {}); // there may be no waiter when the worker exits
  }

  get disconnected(): Promise<string> {
    return this.#disconnected.promise;
  }

  get isDisconnected(): boolean {
    return this.#isDisconnected;
  }

  get calls(): number {
    return this.#calls;
  }

  /** Standard output of the process. */
  receive(chunk: Buffer): void {
    if (this.#size > this.#deps.maxAnswerBytes) return;

    this.#held.push(chunk);
    this.#size += chunk.byteLength;
    this.#arrived.resolve();
    this.#renew();
  }

  close(reason: string, failure: CallFailure = "WorkerLost"): void {
    if (this.#isDisconnected) return;

    this.#isDisconnected = true;
    this.#deps.connection.destroy();
    this.#disconnected.resolve(reason);
    this.#arrived.reject(new CallFailedError(failure, reason));
  }

  async ready(): Promise<void> {
    const [line = ""] = await this.#until((bytes) => {
      const end = bytes.indexOf("\n");
      return end < 0 ? undefined : [bytes.toString("utf8", 0, end + 1)];
    });
    if (line !== ready) throw new CallFailedError("HandlerFailed", `the handler cannot be loaded: ${line.trim()}`);
  }

  async call(call: FunctionCall): Promise<{ readonly response: FunctionResponse; readonly free: Promise<void> }> {
    this.#calls++;
    const mark = this.#deps.mark();
    const input = call.body.byteLength === 0 ? "/dev/null" : await this.#deps.writeInput(call.body);
    this.#deps.connection.write(Buffer.from(`${mark} ${call.id.replace(/\s/g, "_") || "-"} ${input}\n`));
    const end = Buffer.from(`\n${mark} `);
    const [body, exitCode] = await this.#until((bytes) => {
      const at = bytes.lastIndexOf(end);
      if (at < 0 || bytes.at(-1) !== 0x0a) return undefined;
      return [bytes.subarray(0, at), Number(bytes.toString("latin1", at + end.byteLength))] as const;
    });
    if (exitCode !== 0) {
      throw new CallFailedError(
        "HandlerFailed",
        `the function exited with code ${exitCode}; ${explainExitCode(exitCode) ?? "check its log for details"}`,
      );
    }

    const contentType = isUtf8(body) ? "text/plain; charset=utf-8" : "application/octet-stream";
    return { response: { contentType, body }, free: Promise.resolve() };
  }

  /** Waits until `read` can parse the output, and consumes it. */
  async #until<T>(read: (bytes: Buffer) => T | undefined): Promise<T> {
    for (;;) {
      if (this.#size > this.#deps.maxAnswerBytes) {
        const message = `the function printed more than ${this.#deps.maxAnswerBytes} bytes`;
        this.close(message);
        throw new CallFailedError("AnswerTooLarge", message);
      }

      const bytes = Buffer.concat(this.#held);
      this.#held = [bytes];
      const found = read(bytes);
      if (found !== undefined) {
        this.#held = [];
        this.#size = 0;
        return found;
      }

      await this.#arrived.promise;
    }
  }

  #renew(): void {
    this.#arrived = Promise.withResolvers();
    this.#arrived.promise.catch(() => {}); // there may be no waiter when the worker exits
  }
}
