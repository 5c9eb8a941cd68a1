/** Adapter: the executor's end of the link to the agent. `protocol.ts` describes the frames. */
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import type { ExecutionEvent } from "#runtime/executor-client.ts";
import { carryFrames } from "./frame-socket.ts";
import { type Failure, type Method, packEvents, type RequestOf, type ResultOf, type WatchRequest } from "./protocol.ts";

type Handler<M extends Method> = (request: RequestOf<M>, body: Buffer) => ResultOf<M> | Promise<ResultOf<M>>;

export interface Service {
  readonly calls: { readonly [M in Method]: Handler<M> };
  watch(request: WatchRequest, watcher: Watcher): Promise<void>;
  /** Converts an error to the failure that the caller receives. */
  failureOf(error: unknown): Failure;
}

export interface Watcher {
  /** Returns false under backpressure. `drained` signals when more can be written. */
  write(events: readonly ExecutionEvent[]): boolean;
  drained(): Promise<void>;
  /** Aborted when the caller disconnects. */
  readonly cancelled: AbortSignal;
}

export interface Listening {
  /** Stops accepting connections, and resolves when the calls in progress have finished. */
  close(): Promise<void>;
  /** Breaks them. */
  abort(): void;
}

/**
 * @param admit decides whether to serve a connection. By default, the permissions of the socket file decide.
 * @throws when the path cannot be bound
 */
export async function serveCalls(
  path: string,
  service: Service,
  admit = (_socket: Socket, serve: () => void) => serve(),
): Promise<Listening> {
  const connections = new Map<Socket, () => void>();
  const server = createServer((socket) => {
    connections.set(socket, () => socket.destroy());
    admit(socket, () => connections.set(socket, serveConnection(socket, service)));
    socket.on("close", () => connections.delete(socket));
  });
  await once(server.listen(path), "listening");
  server.on("error", () => {}); // the client reconnects if its connection could not be accepted
  return {
    close() {
      for (const finish of connections.values()) finish();
      return new Promise((resolve) => server.close(() => resolve()));
    },
    abort() {
      for (const socket of connections.keys()) socket.destroy();
    },
  };
}

/**
 * Serves the calls of one connection.
 * @returns a function that closes the connection as soon as no call is in progress
 */
function serveConnection(socket: Socket, service: Service): () => void {
  /** The controllers that abort each watch when its caller disconnects, by call number. */
  const watches = new Map<unknown, AbortController>();
  let inFlight = 0;
  let finishing = false;
  let drained: PromiseWithResolvers<void> | undefined;
  const send = carryFrames(socket, ({ head: { call, method, request }, body }) => {
    if (method === undefined) watches.get(call)?.abort("cancelled");
    else void handleCall(call, method, request, body);
  });
  const open = () => {
    drained?.resolve();
    drained = undefined;
  };

  socket.on("drain", open).on("close", () => {
    for (const cancelled of watches.values()) cancelled.abort("closed");
    open();
  });

  /** Requests are not validated. A program that can connect could also start and kill processes without the executor. */
  async function handleCall(call: unknown, method: unknown, request: unknown, body: Buffer): Promise<void> {
    inFlight++;
    try {
      if (method === "watch") {
        await watch(call, request as WatchRequest);
        send({ call, result: null });
      } else if (Object.hasOwn(service.calls, String(method))) {
        const handle = service.calls[method as Method] as Handler<Method>;
        send({ call, result: await handle(request as RequestOf<Method>, body) });
      } else throw new Error("unknown method");
    } catch (error) {
      sendFailure(call, error);
    } finally {
      if (--inFlight === 0 && finishing) socket.end();
    }
  }

  function sendFailure(call: unknown, error: unknown): void {
    try {
      send({ call, error: service.failureOf(error) });
    } catch {
      socket.destroy(); // the error quotes a request that nearly filled a message
    }
  }

  async function watch(call: unknown, request: WatchRequest): Promise<void> {
    const cancelled = new AbortController();
    watches.set(call, cancelled);
    try {
      await service.watch(request, {
        write(events) {
          const { heads, body } = packEvents(events);
          return send({ call, events: heads }, body);
        },
        async drained() {
          if (!socket.writableNeedDrain) return;

          drained ??= Promise.withResolvers();
          await drained.promise;
        },
        cancelled: cancelled.signal,
      });
    } finally {
      watches.delete(call);
    }
  }

  return () => {
    finishing = true;
    if (inFlight === 0) socket.end();
  };
}
