/** An adapter that keeps connections to agents open between calls. */

import type { Socket } from "node:net";
import { type Dispatcher, Pool } from "undici";
import type { AgentLink, AgentPod } from "#agent-link/port.ts";
import { defaultCallMs } from "#api/gateway/api.ts";
import type { Clock } from "#system/ports.ts";
import type { FunctionEndpoint } from "./endpoints.ts";

/** The connections to an agent are closed after this many milliseconds without a call. */
const idleMs = 60_000;
/** The maximum number of concurrent calls to one Pod. Its functions have their own, lower limits. */
const connections = 256;
/**
 * A node that fails closes no connections. An agent that is silent for this long after a call's timeout is considered
 * lost.
 */
const silenceMs = 10_000;

interface PoolEntry {
  readonly pool: Pool;
  agent: AgentPod;
  cancel: () => void;
}

export class AgentPools {
  readonly #clock: Clock;
  readonly #link: AgentLink;
  readonly #pools = new Map<string, PoolEntry>();

  constructor(clock: Clock, link: AgentLink) {
    this.#clock = clock;
    this.#link = link;
  }

  /** Sends a request to the agent that hosts a function. */
  send(endpoint: FunctionEndpoint, request: Dispatcher.DispatchOptions, reader: Dispatcher.DispatchHandler): void {
    const headersTimeout = (endpoint.callMs ?? defaultCallMs) + silenceMs;
    this.#pool(endpoint.agent).dispatch({ ...request, headersTimeout }, reader);
  }

  #pool(agent: AgentPod): Pool {
    const key = agent.uid;
    const entry = this.#pools.get(key);
    // New connections use the most recently published endpoint.
    if (entry !== undefined) entry.agent = agent;
    if (entry !== undefined) return entry.pool;

    const pool: Pool = new Pool("http://localhost", {
      connections,
      pipelining: 1,
      allowH2: false,
      // Each function enforces its own timeout.
      bodyTimeout: 0,
      connect: (_, done) => {
        this.#link(newEntry.agent).then(
          (socket) => done(null, socket as Socket),
          (error: Error) => done(error, null),
        );
      },
    });
    const newEntry: PoolEntry = { pool, agent, cancel: () => {} };
    this.#pools.set(key, newEntry);
    this.#watch(key, newEntry);
    return pool;
  }

  async close(): Promise<void> {
    const pools = [...this.#pools.values()];
    this.#pools.clear();
    for (const { cancel } of pools) cancel();
    await Promise.all(pools.map(({ pool }) => pool.destroy()));
  }

  /** Drops the pool when all of its connections have been idle until undici closed them. */
  #watch(key: string, entry: PoolEntry): void {
    entry.cancel = this.#clock.after(idleMs, () => {
      const { connected, running, pending } = entry.pool.stats;
      if (connected + running + pending > 0) {
        this.#watch(key, entry);
        return;
      }

      this.#pools.delete(key);
      void entry.pool.close();
    });
  }
}
