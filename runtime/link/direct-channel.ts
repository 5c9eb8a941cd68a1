/**
 * Adapter: the calls of the contract as frames on a socket that only the built-in executor has. A call of gRPC is a stream of HTTP/2,
 * and the four of a short Run took a quarter of what the agent spent on it.
 *
 * Bodies are the messages of `runtime.proto`. Heads: `{call, path}` begins a call, `{call}` cancels it. The other way `{call}` is a
 * message of a stream, and `{call, code, details}` the end, with the answer if there is one. Both ends come from one image, so this
 * is no contract. There is no window as in HTTP/2: the executor sends little more than it keeps until it is acknowledged.
 */
import { createConnection, type Socket } from "node:net";
import { status } from "@grpc/grpc-js";
import type { Clock } from "#kube/ports.ts";
import { type Channel, callError, directPath, type Failure } from "#runtime/link/channel.ts";
import { carryFrames, type Send } from "#runtime/link/frame-socket.ts";
import { codec } from "#runtime/proto/grpc.ts";
import { messageBytes } from "#runtime/proto/limits.ts";

/** What waits for the reader of a stream, in bytes: an executor has 256 KiB for a running program, and 1 MiB more at its end. */
const mostWaitingBytes = 4 * 1024 * 1024;
/** What waits for a server that does not read, in bytes; calls that are given up stay in it. */
const mostUnsentBytes = 4 * messageBytes;
/** What a message counts beyond its bytes. */
const overheadBytes = 64;

const cancelled: Failure = { code: status.CANCELLED, details: "cancelled" };

/** @param otherwise handles the calls while nothing listens on the socket, because the server is Custom or is down. */
export function directChannel(socketPath: string, otherwise: Channel, clock: Clock): Channel {
  let connecting: Promise<Connection | undefined> | undefined;
  let isClosed = false;

  function connection(): Promise<Connection | undefined> {
    if (isClosed) return Promise.resolve(undefined);
    connecting ??= new Promise((resolve) => {
      const socket = createConnection(directPath(socketPath));
      const made = new Connection(socket);
      socket.once("connect", () => resolve(made));
      socket.once("close", () => {
        connecting = undefined;
        resolve(undefined);
      });
    });
    return connecting;
  }

  return {
    async call(method, request, deadlineMs, signal) {
      const open = await connection();
      if (open === undefined) return otherwise.call(method, request, deadlineMs, signal);
      const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
      const fail = open.begin(method.path, codec.encode(method.request, request), signal, {
        end: (failure, body) => (failure === undefined ? resolve(body) : reject(callError(failure))),
      });
      const late = { code: status.DEADLINE_EXCEEDED, details: `no response within ${deadlineMs} ms` };
      const cancel = clock.after(deadlineMs, () => fail(late));
      try {
        return codec.decode(method.response, await promise);
      } finally {
        cancel();
      }
    },

    async *stream(method, request, signal) {
      const open = await connection();
      if (open === undefined) return yield* otherwise.stream(method, request, signal);
      const waiting: Buffer[] = [];
      let waitingBytes = 0;
      let end: { readonly failure: Failure | undefined } | undefined;
      let wake = () => {};
      const fail = open.begin(method.path, codec.encode(method.request, request), signal, {
        message(body) {
          waitingBytes += body.length + overheadBytes;
          // The other end may be anybody's program. A part that waits would keep the whole of what was read with it.
          if (waitingBytes > mostWaitingBytes)
            fail({ code: status.RESOURCE_EXHAUSTED, details: "too much data is waiting to be read" });
          else waiting.push(waiting.length > 0 && 2 * body.length < body.buffer.byteLength ? copyOf(body) : body);
          wake();
        },
        end(failure) {
          end = { failure };
          wake();
        },
      });
      try {
        for (;;) {
          const body = waiting.shift();
          if (body !== undefined) {
            waitingBytes -= body.length + overheadBytes;
            yield codec.decode(method.response, body);
          } else if (end === undefined) await new Promise<void>((resolve) => (wake = resolve));
          else if (end.failure === undefined) return;
          else throw callError(end.failure);
        }
      } finally {
        fail(cancelled);
      }
    },

    close() {
      isClosed = true;
      void connecting?.then((open) => open?.close());
      otherwise.close();
    },
  };
}

const copyOf = (body: Buffer) => Buffer.from(new Uint8Array(body).buffer);

interface Receiver {
  message?(body: Buffer): void;
  /** Called once. */
  end(failure: Failure | undefined, body: Buffer): void;
}

const noBytes = Buffer.alloc(0);
const lost: Failure = { code: status.UNAVAILABLE, details: "the connection has ended" };

class Connection {
  readonly #socket: Socket;
  readonly #send: Send;
  readonly #calls = new Map<unknown, Receiver>();
  #last = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#send = carryFrames(socket, ({ head: { call, code, details }, body }) => {
      if (code === undefined) this.#calls.get(call)?.message?.(body);
      else this.#end(call, code === status.OK ? undefined : { code: Number(code), details: String(details) }, body);
    });
    socket.once("close", () => {
      for (const call of this.#calls.keys()) this.#end(call, lost);
    });
  }

  /** @returns what ends the call from this side, unless it has ended */
  begin(path: string, request: Buffer, signal: AbortSignal | undefined, receiver: Receiver): (why: Failure) => void {
    const call = ++this.#last;
    const fail = (why: Failure) => {
      if (!this.#calls.has(call)) return;
      this.#end(call, why);
      this.#send({ call });
    };
    const abort = () => fail(cancelled);
    signal?.addEventListener("abort", abort);
    this.#calls.set(call, {
      ...receiver,
      end(failure, body) {
        signal?.removeEventListener("abort", abort);
        receiver.end(failure, body);
      },
    });
    if (this.#socket.writableLength > mostUnsentBytes) this.close();
    if (signal?.aborted) this.#end(call, cancelled);
    else if (!this.#socket.writable) this.#end(call, lost);
    else if (request.length > messageBytes) {
      const details = `the request has ${request.length} bytes; the limit is ${messageBytes}`;
      this.#end(call, { code: status.RESOURCE_EXHAUSTED, details });
    } else this.#send({ call, path }, request);
    return fail;
  }

  close(): void {
    this.#socket.destroy();
  }

  #end(call: unknown, failure: Failure | undefined, body: Buffer = noBytes): void {
    const receiver = this.#calls.get(call);
    this.#calls.delete(call);
    receiver?.end(failure, body);
  }
}
