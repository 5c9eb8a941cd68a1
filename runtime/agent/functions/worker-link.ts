import { encodeFrame, type Frame, FrameReader } from "#runtime/link/frames.ts";
import { answerHead } from "./answer-head.ts";
import { CallFailedError, type FunctionAnswer, type FunctionCall } from "./call.ts";
import type { Worker, WorkerConnection } from "./worker.ts";

const jsonType = "application/json";
const bytesType = "application/octet-stream";

/**
 * Calls the handler in one worker process, one call at a time. The worker runs the user's code: whatever it says is checked, and
 * one that breaks the protocol is sent away.
 */
export class WorkerLink implements Worker {
  readonly #connection: WorkerConnection;
  readonly #reader: FrameReader;
  readonly #maxAnswerBytes: number;
  readonly #gone = Promise.withResolvers<string>();
  #isGone = false;
  /** Messages that nobody has taken yet: the worker never has more than one under way. */
  #frame: Frame | undefined;
  #waiting: PromiseWithResolvers<Frame> | undefined;
  #memoryBytes = 0;
  #calls = 0;

  constructor(connection: WorkerConnection, maxAnswerBytes: number) {
    this.#connection = connection;
    this.#maxAnswerBytes = maxAnswerBytes;
    this.#reader = new FrameReader(maxAnswerBytes);
  }

  get gone(): Promise<string> {
    return this.#gone.promise;
  }

  get isGone(): boolean {
    return this.#isGone;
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
        if (this.#waiting !== undefined) {
          const { resolve } = this.#waiting;
          this.#waiting = undefined;
          resolve(frame);
        } else if (this.#frame === undefined) this.#frame = frame;
        else throw new Error("a message that nobody asked for");
      }
    } catch (error) {
      this.close(`the worker broke the protocol: ${error instanceof Error ? error.message : error}`);
    }
  }

  close(reason: string): void {
    if (this.#isGone) return;
    this.#isGone = true;
    this.#connection.destroy();
    this.#gone.resolve(reason);
    this.#waiting?.reject(new CallFailedError("WorkerLost", reason));
  }

  /** Who it is, by its first message. */
  async hello(): Promise<{ readonly worker: string; readonly secret: string }> {
    const { head } = await this.#next();
    return { worker: textIn(head, "worker") ?? "", secret: textIn(head, "secret") ?? "" };
  }

  async ready(): Promise<void> {
    const { head } = await this.#next();
    if (head.type === "ready") return;
    throw this.#failureOf(head);
  }

  async call(call: FunctionCall): Promise<{ readonly answer: FunctionAnswer; readonly free: Promise<void> }> {
    this.#calls++;
    const { body, ...head } = call;
    this.#connection.write(encodeFrame({ type: "call", ...head }, body));
    const first = await this.#next();
    this.#note(first);
    const contentType = textIn(first.head, "contentType") ?? bytesType;
    switch (first.head.type) {
      case "answer":
        return { answer: { ...answerHead(first.head, contentType), body: first.body }, free: Promise.resolve() };
      case "chunk": {
        const free = Promise.withResolvers<void>();
        return { answer: { contentType, chunks: this.#chunks(first, free.resolve) }, free: free.promise };
      }
      case "end": // yielded nothing
        return { answer: { contentType: jsonType, chunks: this.#chunks(first, () => {}) }, free: Promise.resolve() };
      default:
        throw this.#failureOf(first.head);
    }
  }

  /** The worker goes on when its reader asks for more, so nothing piles up, and an unread stream ends its handler. */
  async *#chunks(first: Frame, free: () => void): AsyncGenerator<Buffer> {
    let frame = first;
    try {
      while (frame.head.type === "chunk") {
        yield frame.body;
        this.#connection.write(more);
        frame = await this.#next();
      }
      this.#note(frame);
      if (frame.head.type !== "end") throw this.#failureOf(frame.head);
    } finally {
      if (frame.head.type === "chunk" && !this.#isGone) await this.#stop();
      free();
    }
  }

  async #stop(): Promise<void> {
    this.#connection.write(stop);
    await this.#next().catch(() => {}); // it is gone, which its owner learns from `gone`
  }

  #next(): Promise<Frame> {
    if (this.#frame !== undefined) {
      const frame = this.#frame;
      this.#frame = undefined;
      return Promise.resolve(frame);
    }
    if (this.#isGone) return this.gone.then((reason) => Promise.reject(new CallFailedError("WorkerLost", reason)));
    this.#waiting = Promise.withResolvers();
    return this.#waiting.promise;
  }

  #note({ head }: Frame): void {
    if (typeof head.memory === "number" && head.memory > this.#memoryBytes) this.#memoryBytes = head.memory;
  }

  #failureOf(head: Frame["head"]): CallFailedError {
    if (head.type !== "error") {
      this.close("the worker broke the protocol: an answer that makes no sense");
      return new CallFailedError("WorkerLost", "the worker broke the protocol");
    }
    const message = textIn(head, "message") ?? "the handler failed";
    switch (head.reason) {
      case "InvalidInput":
        return new CallFailedError("InvalidInput", message);
      case "AnswerTooLarge":
        return new CallFailedError("AnswerTooLarge", `${message}; the limit is ${this.#maxAnswerBytes} bytes`);
      default:
        return new CallFailedError("HandlerFailed", message, textIn(head, "trace"));
    }
  }
}

const more = encodeFrame({ type: "more" });
const stop = encodeFrame({ type: "stop" });

const textIn = (head: Frame["head"], key: string): string | undefined => {
  const value = head[key];
  return typeof value === "string" ? value : undefined;
};
