import { encodeFrame, type Frame } from "#runtime/link/frames.ts";
import { appRequest, appResponse } from "./app-http.ts";
import { CallFailedError, type FunctionCall } from "./call.ts";
import type { Worker, WorkerConnection } from "./worker.ts";

/** One request to an application. */
interface Channel {
  readonly id: number;
  readonly call: FunctionCall;
  readonly unread: Frame[];
  /** Resolves when the application has finished with the request, including its background tasks. */
  readonly done: PromiseWithResolvers<void>;
  /** Whether the application needs to hear no more about the client. */
  isClosed: boolean;
  /** Why no further message will arrive. */
  failure?: CallFailedError;
  wake?: () => void;
}

/** A worker sends a chunk only after the previous chunk was taken, so at most a chunk and the end are unread. */
const maxUnread = 2;

/**
 * Sends concurrent requests to a web application in one worker. Each message names the `channel` of its request.
 *
 * The agent sends `call`, then `more` after each chunk, `stop` if the client leaves, and `cancel` if the call times
 * out. The worker sends an `answer`, or `chunk`s and an `end`, or at any point an `error`. Its last message is always
 * `done`.
 */
export class AppLink {
  readonly #connection: WorkerConnection;
  readonly #failureOf: (frame: Frame) => CallFailedError;
  readonly #channels = new Map<unknown, Channel>();
  #lastId = 0;
  #loss: CallFailedError | undefined;

  constructor(connection: WorkerConnection, failureOf: (frame: Frame) => CallFailedError) {
    this.#connection = connection;
    this.#failureOf = failureOf;
  }

  /** @throws Error if the message violates the protocol */
  receive(frame: Frame): void {
    const channel = this.#channels.get(frame.head.channel);
    if (channel === undefined) throw new Error("it sent a message for an unknown request");
    if (frame.head.type === "done") {
      this.#finish(channel, new CallFailedError("HandlerFailed", "the application did not complete its response"));
    } else if (channel.failure === undefined) {
      if (channel.unread.length === maxUnread) throw new Error("it sent an unexpected message");

      channel.unread.push(frame);
      channel.isClosed ||= frame.head.type !== "chunk";
      channel.wake?.();
    }
  }

  close(loss: CallFailedError): void {
    this.#loss = loss;
    for (const channel of this.#channels.values()) this.#finish(channel, loss);
  }

  async call(call: FunctionCall): ReturnType<Worker["call"]> {
    if (this.#loss !== undefined) throw this.#loss;

    const request = appRequest(call);
    const channel: Channel = { id: ++this.#lastId, call, unread: [], done: Promise.withResolvers(), isClosed: false };
    this.#channels.set(channel.id, channel);
    this.#connection.write(encodeFrame({ type: "call", channel: channel.id, ...request }, call.body));
    call.caller?.onDisconnect(() => this.#stop(channel));
    try {
      const first = await this.#next(channel);
      if (first.head.type === "answer")
        return { response: appResponse(request, first.head, first.body), free: channel.done.promise };
      if (first.head.type !== "chunk") throw this.#failureOf(first);

      const read = Promise.withResolvers<void>();
      const response = { ...appResponse(request, first.head), chunks: this.#chunks(channel, first, read.resolve) };
      return { response, free: read.promise.then(() => channel.done.promise) };
    } catch (error) {
      this.#stop(channel);
      // A failure frees the call's slot, so the application must have finished with it.
      await channel.done.promise;
      throw error;
    }
  }

  /** Fails one call, and resolves when the application has given it up. */
  async cancel(call: FunctionCall, failure: CallFailedError): Promise<void> {
    const channel = this.#channels.values().find((one) => one.call === call);
    if (channel === undefined) return;

    channel.failure = failure;
    channel.isClosed = true;
    channel.wake?.();
    this.#send(channel, "cancel");
    await channel.done.promise;
  }

  async *#chunks(channel: Channel, first: Frame, onRead: () => void): AsyncGenerator<Buffer> {
    try {
      let frame = first;
      for (; frame.head.type === "chunk"; frame = await this.#next(channel)) {
        yield frame.body;
        this.#send(channel, "more");
      }

      if (frame.head.type !== "end") throw this.#failureOf(frame);
    } finally {
      this.#stop(channel);
      onRead();
    }
  }

  async #next(channel: Channel): Promise<Frame> {
    for (;;) {
      const frame = channel.unread.shift();
      if (frame !== undefined) return frame;
      if (channel.failure !== undefined) throw channel.failure;

      await new Promise<void>((wake) => {
        channel.wake = wake;
      });
    }
  }

  #stop(channel: Channel): void {
    if (!channel.isClosed) this.#send(channel, "stop");

    channel.isClosed = true;
  }

  #send({ id }: Channel, type: "more" | "stop" | "cancel"): void {
    if (this.#channels.has(id)) this.#connection.write(encodeFrame({ type, channel: id }));
  }

  #finish(channel: Channel, failure: CallFailedError): void {
    this.#channels.delete(channel.id);
    channel.failure ??= failure;
    channel.wake?.();
    channel.done.resolve();
  }
}
