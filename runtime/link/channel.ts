/** Adapter: the agent's end of the link to the executor. `protocol.ts` describes the frames. */
import { createConnection, type Socket } from "node:net";
import type { ExecutionEvent } from "#runtime/executor-client.ts";
import type { Clock } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { connectWithKey } from "./abstract-socket.ts";
import { carryFrames, type Send } from "./frame-socket.ts";
import type { Frame } from "./frames.ts";
import { eventCost, messageBytes } from "./limits.ts";
import type { Failure, Method, RequestOf, ResultOf, WatchRequest } from "./protocol.ts";
import { readEvents, readFailure, readResult } from "./replies.ts";

/** Connects and reconnects automatically. Calls fail immediately while it is disconnected. */
export interface Channel {
  call<M extends Method>(method: M, request: RequestOf<M>, options: CallOptions): Promise<ResultOf<M>>;
  /** Yields the events in the batches in which they were sent. Leaving the loop cancels the call. */
  watch(request: WatchRequest, signal?: AbortSignal): AsyncIterable<readonly ExecutionEvent[]>;
  /** Ends the connection and all calls. */
  close(): void;
}

interface CallOptions {
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly body?: Uint8Array;
}

/** The executor has rejected a call. Any other error of a channel means that the call may have taken effect. */
export class RejectedError extends Error {
  override readonly name = "RejectedError";
  /** The name of the error in the executor. */
  readonly reason: string;

  constructor({ name, message }: Failure) {
    super(message);
    this.reason = name;
  }
}

/**
 * The limit on bytes buffered for a watch's reader. An executor retains 256 KiB for a running program, and 1 MiB more
 * when it exits.
 */
const maxWaitingBytes = 4 * 1024 * 1024;
/** The limit on bytes buffered for an executor that is not reading. Aborted calls still count towards it. */
const maxUnsentBytes = 4 * messageBytes;

export function socketChannel(socketPath: string, clock: Clock): Channel {
  let connecting: Promise<Connection> | undefined;
  let isClosed = false;

  function connection(): Promise<Connection> {
    if (isClosed) return Promise.reject(new Error("the channel is closed"));

    connecting ??= connect();
    return connecting;
  }

  async function connect(): Promise<Connection> {
    const socket = (await connectTo(socketPath)) ?? (await connectWithKey(socketPath, clock));
    const forget = () => {
      connecting = undefined;
    };

    if (socket !== undefined && !socket.destroyed) return new Connection(socket.once("close", forget));

    forget();
    throw new Error(`cannot connect to ${socketPath}`);
  }

  return {
    async call(method, request, { deadlineMs, signal, body }) {
      const open = await connection();
      const { promise, resolve, reject } = Promise.withResolvers<unknown>();
      const cancel = open.begin({ method, request, body, signal }, { resolve, reject });
      const stopTimer = clock.after(deadlineMs, () => cancel(`no response within ${deadlineMs} ms`));
      try {
        return readResult(method, await promise);
      } finally {
        stopTimer();
      }
    },

    async *watch(request, signal) {
      const open = await connection();
      const waiting: { readonly events: readonly ExecutionEvent[]; readonly cost: number }[] = [];
      let waitingBytes = 0;
      let end: { readonly error?: Error } | undefined;
      let wake = () => {};
      const finish = (outcome: NonNullable<typeof end>) => {
        end = outcome;
        wake();
      };

      const receive = (heads: unknown, body: Buffer) => {
        // A buffered slice would retain the whole buffer that it was read with.
        const isSlice = waiting.length > 0 && 2 * body.length < body.buffer.byteLength;
        const events = readEvents(heads, isSlice ? copyOf(body) : body);
        const cost = costOf(events);
        waitingBytes += cost;
        if (waitingBytes > maxWaitingBytes) throw new Error("too much data from the executor is unread");

        waiting.push({ events, cost });
        wake();
      };

      const cancel = open.begin(
        { method: "watch", request, signal },
        { receive, resolve: () => finish({}), reject: (error) => finish({ error }) },
      );
      try {
        for (;;) {
          const next = waiting.shift();
          if (next !== undefined) {
            waitingBytes -= next.cost;
            yield next.events;
          } else if (end === undefined) await new Promise<void>((resolve) => (wake = resolve));
          else if (end.error === undefined) return;
          else throw end.error;
        }
      } finally {
        cancel("cancelled");
      }
    },

    close() {
      isClosed = true;
      connecting?.then((open) => open.close()).catch(() => {}); // the calls report a failure to connect
    },
  };
}

/** Returns undefined if nothing listens on the path. */
function connectTo(path: string): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket: Socket = createConnection(path, () => resolve(socket)).on("error", () => resolve(undefined));
  });
}

const copyOf = (body: Buffer) => Buffer.from(new Uint8Array(body).buffer);

/** The strings of an exit can have any length. */
const costOf = (events: readonly ExecutionEvent[]): number =>
  events.reduce((sum, one) => sum + eventCost(one) + (one.kind === "exited" ? JSON.stringify(one.exit).length : 0), 0);

interface Call {
  readonly method: Method | "watch";
  readonly request: unknown;
  readonly body?: Uint8Array | undefined;
  readonly signal: AbortSignal | undefined;
}

/** Either `resolve` or `reject` is called, once. */
interface Receiver {
  /** An error cancels the call. */
  receive?(events: unknown, body: Buffer): void;
  resolve(result: unknown): void;
  reject(error: Error): void;
}

const lost = "the connection to the executor has ended";

class Connection {
  readonly #socket: Socket;
  readonly #send: Send;
  readonly #calls = new Map<unknown, { readonly receiver: Receiver; release(): void }>();
  #last = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#send = carryFrames(socket, (frame) => this.#receive(frame));
    socket.once("close", () => {
      for (const call of this.#calls.keys()) this.#take(call)?.reject(new Error(lost));
    });
  }

  /**
   * @returns a function that cancels the call, unless it has already ended
   * @throws if nothing was sent
   */
  begin({ method, request, body, signal }: Call, receiver: Receiver): (why: string) => void {
    if (this.#socket.writableLength > maxUnsentBytes) this.close();
    if (signal?.aborted) throw new Error("cancelled");
    if (!this.#socket.writable) throw new Error(lost);

    const call = ++this.#last;
    try {
      this.#send({ call, method, request }, body);
    } catch (error) {
      throw new RejectedError({ name: "InvalidExecuteRequestError", message: errorMessage(error) });
    }

    const abort = () => this.#cancel(call, "cancelled");
    signal?.addEventListener("abort", abort);
    this.#calls.set(call, { receiver, release: () => signal?.removeEventListener("abort", abort) });
    return (why) => this.#cancel(call, why);
  }

  close(): void {
    this.#socket.destroy();
  }

  #receive({ head: { call, events, result, error }, body }: Frame): void {
    try {
      if (events !== undefined) this.#calls.get(call)?.receiver.receive?.(events, body);
      else if (error === undefined) this.#take(call)?.resolve(result);
      else {
        const failure = readFailure(error);
        this.#take(call)?.reject(new RejectedError(failure));
      }
    } catch (problem) {
      this.#cancel(call, errorMessage(problem));
    }
  }

  #cancel(call: unknown, why: string): void {
    if (!this.#calls.has(call)) return;

    this.#take(call)?.reject(new Error(why));
    this.#send({ call });
  }

  /** Ends a call, and returns its receiver unless the call had already ended. */
  #take(call: unknown): Receiver | undefined {
    const open = this.#calls.get(call);
    this.#calls.delete(call);
    open?.release();
    return open?.receiver;
  }
}
