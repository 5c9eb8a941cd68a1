import { encodeFrame, type Frame, FrameReader } from "#runtime/link/frames.ts";
import { errorMessage } from "#util/error-message.ts";
import { AppLink } from "./app-link.ts";
import { CallFailedError, type CallFailure, type FunctionCall, type FunctionResponse } from "./call.ts";
import { utf8Body } from "./request-body.ts";
import { responseHead } from "./response-head.ts";
import type { Worker, WorkerConnection } from "./worker.ts";

const bytesType = "application/octet-stream";

/**
 * Calls the handler in one worker process, one call at a time. The worker runs user code, so every message is
 * validated, and a worker that violates the protocol is disconnected.
 */
export class WorkerLink implements Worker {
  /** Takes over the calls if the handler is a web application. */
  app: AppLink | undefined;
  readonly #connection: WorkerConnection;
  readonly #reader: FrameReader;
  readonly #maxResponseBytes: number;
  readonly #disconnected = Promise.withResolvers<string>();
  /** Set when the worker is lost. */
  #loss: CallFailedError | undefined;
  /** The unread message. A worker never has more than one message in flight. */
  #frame: Frame | undefined;
  #waiting: PromiseWithResolvers<Frame> | undefined;
  #memoryBytes = 0;
  #calls = 0;

  constructor(connection: WorkerConnection, maxResponseBytes: number) {
    this.#connection = connection;
    this.#maxResponseBytes = maxResponseBytes;
    this.#reader = new FrameReader(maxResponseBytes);
  }

  get disconnected(): Promise<string> {
    return this.#disconnected.promise;
  }

  get isDisconnected(): boolean {
    return this.#loss !== undefined;
  }

  get calls(): number {
    return this.#calls;
  }

  get memoryBytes(): number {
    return this.#memoryBytes;
  }

  /** Bytes that came from the worker. */
  receive(chunk: Buffer): void {
    try {
      for (const frame of this.#reader.push(chunk)) {
        if (this.app !== undefined) {
          this.#note(frame);
          this.app.receive(frame);
        } else if (this.#waiting !== undefined) {
          const { resolve } = this.#waiting;
          this.#waiting = undefined;
          resolve(frame);
        } else if (this.#frame === undefined) this.#frame = frame;
        else throw new Error("it sent an unexpected message");
      }
    } catch (error) {
      this.close(`the worker violated the protocol: ${errorMessage(error)}`);
    }
  }

  close(reason: string, failure: CallFailure = "WorkerLost"): void {
    if (this.isDisconnected) return;

    this.#loss = new CallFailedError(failure, reason);
    this.#connection.destroy();
    this.#disconnected.resolve(reason);
    this.#waiting?.reject(this.#loss);
    this.app?.close(this.#loss);
  }

  /** Reads the worker's identity from its first message. */
  async hello(): Promise<{ readonly worker: string; readonly secret: string }> {
    const { head } = await this.#next();
    return { worker: textIn(head, "worker") ?? "", secret: textIn(head, "secret") ?? "" };
  }

  async ready(): Promise<void> {
    const frame = await this.#next();
    if (frame.head.type !== "ready") throw this.#failureOf(frame);
    if (frame.head.isApp !== true) return;
    if (this.#loss !== undefined) throw this.#loss;

    this.app = new AppLink(this.#connection, (failed) => this.#failureOf(failed));
  }

  async call(call: FunctionCall): Promise<{ readonly response: FunctionResponse; readonly free: Promise<void> }> {
    if (this.app !== undefined) {
      this.#calls++;
      return this.app.call(call);
    }

    const body = utf8Body(call);
    const { body: _, caller: _caller, ...head } = call;
    this.#calls++;
    this.#connection.write(encodeFrame({ type: "call", ...head }, body));
    const first = await this.#next();
    this.#note(first);
    const contentType = textIn(first.head, "contentType") ?? bytesType;
    switch (first.head.type) {
      case "answer":
        return { response: { ...responseHead(first.head, contentType), body: first.body }, free: Promise.resolve() };
      case "chunk":
      case "end": // the stream is empty
        return this.#stream(first, contentType);
      default:
        throw this.#failureOf(first);
    }
  }

  async #stream(first: Frame, contentType: string): ReturnType<Worker["call"]> {
    const hasItems = first.head.type === "chunk";
    try {
      const head = {
        ...responseHead(first.head, contentType),
        ...(first.head.raw === true && { isRaw: true as const }),
      };
      const free = Promise.withResolvers<void>();
      if (!hasItems) free.resolve();
      return { response: { ...head, chunks: this.#chunks(first, free.resolve) }, free: free.promise };
    } catch (error) {
      if (hasItems) await this.#stop();
      throw error;
    }
  }

  /**
   * The worker continues only when the reader asks for more, so data never piles up. An abandoned stream cancels its
   * handler.
   */
  async *#chunks(first: Frame, free: () => void): AsyncGenerator<Buffer> {
    let frame = first;
    try {
      while (frame.head.type === "chunk") {
        yield frame.body;
        this.#connection.write(more);
        frame = await this.#next();
      }

      this.#note(frame);
      if (frame.head.type !== "end") throw this.#failureOf(frame);
    } finally {
      if (frame.head.type === "chunk" && !this.isDisconnected) await this.#stop();

      free();
    }
  }

  async #stop(): Promise<void> {
    this.#connection.write(stop);
    await this.#next().catch(() => {}); // the worker has exited, which its owner learns from `gone`
  }

  #next(): Promise<Frame> {
    if (this.#frame !== undefined) {
      const frame = this.#frame;
      this.#frame = undefined;
      return Promise.resolve(frame);
    }

    if (this.#loss !== undefined) return Promise.reject(this.#loss);

    this.#waiting = Promise.withResolvers();
    return this.#waiting.promise;
  }

  #note({ head }: Frame): void {
    if (typeof head.memory === "number" && head.memory > this.#memoryBytes) this.#memoryBytes = head.memory;
  }

  #failureOf({ head, body }: Frame): CallFailedError {
    if (head.type !== "error") {
      this.close("the worker violated the protocol: malformed response");
      return new CallFailedError("WorkerLost", "the worker violated the protocol");
    }

    // The body holds the message and then the trace. Workers never shorten them, so that Secrets can still be
    // recognized.
    const traceAt = typeof head.messageBytes === "number" ? head.messageBytes : body.byteLength;
    const message = body.toString("utf8", 0, traceAt) || "the handler failed";
    switch (head.reason) {
      case "InvalidInput":
        return new CallFailedError("InvalidInput", message);
      case "AnswerTooLarge":
        return new CallFailedError("AnswerTooLarge", `${message}; the limit is ${this.#maxResponseBytes} bytes`);
      default:
        return new CallFailedError("HandlerFailed", message, body.toString("utf8", traceAt) || undefined);
    }
  }
}

const more = encodeFrame({ type: "more" });
const stop = encodeFrame({ type: "stop" });

const textIn = (head: Frame["head"], key: string): string | undefined => {
  const value = head[key];
  return typeof value === "string" ? value : undefined;
};
