/** Adapter: the socket to which the workers of functions connect. */
import { timingSafeEqual } from "node:crypto";
import { chmod, rm } from "node:fs/promises";
import { createServer, type Socket } from "node:net";
import { dirname } from "node:path";
import { abstractName, hidesSockets } from "#runtime/link/abstract-socket.ts";
import { type Clock, sleep } from "#system/ports.ts";
import { WorkerLink } from "./worker-link.ts";

/** The maximum size of a response, or of one chunk, in bytes. */
export const maxAnswerBytes = 1024 * 1024;

/** A worker that is expected to connect. */
export interface ExpectedWorker {
  readonly connected: Promise<WorkerLink>;
  /** Stops expecting the worker. */
  forget(): void;
}

export interface WorkerPort {
  /** The path of the socket, or `@` and the name of an abstract socket. */
  readonly path: string;
  /** @param secret the secret that the worker must present, because all programs in a Pod can reach the socket */
  expect(name: string, secret: string): ExpectedWorker;
  close(): void;
}

/** How long a worker has to identify itself with its first message. */
const helloMs = 5000;
/** The maximum number of connections that have not identified themselves yet. */
const maxUnauthenticated = 64;

/**
 * Listens on a Unix socket that only its owner may use.
 *
 * @param isAbstract whether to use an abstract socket instead, which only the secrets of the workers protect. Its name
 * is random, so that no program can take the name while the agent restarts.
 */
export async function listenForWorkers(
  path: string,
  maxResponseBytes: number,
  clock: Clock,
  isAbstract = hidesSockets(dirname(path)),
): Promise<WorkerPort> {
  const expected = new Map<string, { readonly secret: string; readonly resolve: (link: WorkerLink) => void }>();
  const open = new Set<Socket>();
  let unauthenticated = 0;

  const server = createServer((socket) => {
    socket.on("error", () => socket.destroy());
    if (unauthenticated >= maxUnauthenticated) {
      socket.destroy();
      return;
    }

    unauthenticated++;
    open.add(socket);
    const link = new WorkerLink(socket, maxResponseBytes);
    socket.on("data", (chunk: Buffer) => link.receive(chunk));
    socket.on("close", () => {
      open.delete(socket);
      link.close("the worker ended");
    });
    void admit(link).finally(() => unauthenticated--);
  });

  async function admit(link: WorkerLink): Promise<void> {
    const helloTimeout = new AbortController();
    void sleep(clock, helloMs, helloTimeout.signal).then(
      () => helloTimeout.signal.aborted || link.close("the worker did not identify itself in time"),
    );
    const { worker, secret } = await link.hello().catch(() => ({ worker: "", secret: "" })); // it left
    helloTimeout.abort();
    const known = expected.get(worker);
    if (known === undefined || !isSame(known.secret, secret)) return link.close("the worker is unknown");

    expected.delete(worker);
    known.resolve(link);
  }

  const name = isAbstract ? abstractName() : undefined;
  if (name === undefined) await rm(path, { force: true });

  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(name === undefined ? path : `\0${name}`, resolve);
  });
  if (name === undefined) await chmod(path, 0o600);
  return {
    path: name === undefined ? path : `@${name}`,
    expect(name, secret) {
      const { promise, resolve } = Promise.withResolvers<WorkerLink>();
      expected.set(name, { secret, resolve });
      return { connected: promise, forget: () => expected.delete(name) };
    },
    close() {
      server.close();
      for (const socket of open) socket.destroy();
    },
  };
}

function isSame(first: string, second: string): boolean {
  const a = Buffer.from(first);
  const b = Buffer.from(second);
  return a.byteLength === b.byteLength && timingSafeEqual(a, b);
}
