import { createClient } from "#clients/client.ts";
import { type CachedClient, ClientCache } from "#kube/client-cache.ts";
import type { Client } from "#kube/resource.ts";
import type { Transport } from "#kube/transport.ts";
import type { Clock } from "#system/ports.ts";

/** Opens a connection to the API server with a caller's token. */
export type ConnectAs = (token: string) => Transport;

/** A caller's client is closed after this many milliseconds without a request. */
const idleMs = 30_000;
/** Above this number of clients, idle clients are closed immediately, because anyone can send invalid tokens. */
const maxIdle = 128;

/**
 * Makes requests to the API server with each caller's token. The API server's authorization and admission rules
 * therefore apply to tasks, and the gateway needs no permissions for them.
 */
export class Callers {
  readonly #clients: ClientCache;
  readonly #activeRequests = new WeakMap<CachedClient, number>();

  constructor(connect: ConnectAs, clock: Clock) {
    this.#clients = new ClientCache((token) => createClient(connect(token)), clock);
  }

  /** Runs `work` with a client that authenticates with the token. */
  async as<T>(token: string, work: (client: Client) => Promise<T>): Promise<T> {
    const caller = this.#clients.get(token);
    this.#countRequests(caller, 1);
    caller.keepOpen();
    try {
      return await work(caller.client);
    } finally {
      const isIdle = this.#countRequests(caller, -1) === 0;
      if (isIdle && this.#clients.size > maxIdle) void caller.close();
      else if (isIdle) caller.closeAfter(idleMs);
    }
  }

  close(): Promise<void> {
    return this.#clients.close();
  }

  #countRequests(caller: CachedClient, change: 1 | -1): number {
    const count = (this.#activeRequests.get(caller) ?? 0) + change;
    this.#activeRequests.set(caller, count);
    return count;
  }
}
