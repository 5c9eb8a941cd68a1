/** Adapter: the sockets of one executor. */
import { chmodSync, lstatSync, unlinkSync } from "node:fs";
import { dirname } from "node:path";
import { runtimeService, type ServiceOptions } from "#runtime/executor/service.ts";
import { hidesSockets, keyedSocket } from "#runtime/link/abstract-socket.ts";
import { type Listening, serveCalls } from "#runtime/link/server.ts";
import { errorMessage } from "#util/error-message.ts";

/** The path of a Unix socket must fit in `sockaddr_un`, including its terminating zero byte. */
const maxSocketPathBytes = 107;

export interface ServerOptions extends ServiceOptions {
  readonly socketPath: string;
  /** Whether to serve on an abstract socket too. Default: only if other containers cannot see the socket file. */
  readonly abstractSocket?: boolean | undefined;
  /**
   * Whether to serve only on the abstract socket. Confined programs can connect to any socket, but cannot read the key.
   */
  readonly requiresKey?: boolean;
}

export interface ExecutorServer {
  /** Waits up to `ms` for calls in progress, then aborts them and removes the sockets. */
  close(ms: number): Promise<void>;
}

/**
 * Serves the agent's calls until closed. A socket left by an earlier executor is replaced, because each path has one
 * executor.
 *
 * @throws if the path is too long, is used by something that is not a socket, or cannot be bound.
 */
export async function serve(options: ServerOptions): Promise<ExecutorServer> {
  const { socketPath, requiresKey, clock } = options;
  const service = runtimeService(options);
  const listeners: Listening[] = [];
  if (!requiresKey) {
    clearPath(socketPath);
    const listening = await serveCalls(socketPath, service).catch((error: unknown) => {
      throw new Error(`cannot serve on ${socketPath}: ${errorMessage(error)}`, { cause: error });
    });
    listeners.push(listening);
    chmodSync(socketPath, 0o660); // the agent runs under the same group, and needs access regardless of the umask
  }

  if (requiresKey || (options.abstractSocket ?? hidesSockets(dirname(socketPath)))) {
    const { address, admit, publish } = keyedSocket(socketPath, clock);
    listeners.push(await serveCalls(address, service, admit));
    publish();
  }

  return {
    async close(ms) {
      const cancel = clock.after(ms, () => {
        for (const listener of listeners) listener.abort();
      });
      await Promise.all(listeners.map((listener) => listener.close()));
      cancel();
    },
  };
}

function clearPath(path: string): void {
  if (Buffer.byteLength(path) > maxSocketPathBytes) {
    throw new Error(`the socket path ${path} is longer than ${maxSocketPathBytes} bytes; use a shorter directory`);
  }

  const present = lstatSync(path, { throwIfNoEntry: false });
  if (present === undefined) return;
  if (!present.isSocket()) throw new Error(`${path} exists and is not a socket; remove it or choose another path`);

  unlinkSync(path);
}
