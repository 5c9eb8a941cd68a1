import type { ApiStatus } from "#api/meta.ts";
import type { MessageSocket } from "#kube/transport.ts";

/** A session or function, which accepts requests while its Run is Ready. */
export interface Service {
  /** The number of accepted requests that have not finished. */
  readonly busy: number;
  /** Clients that are connected. */
  readonly connected: number;
  /** Whether a client may still be waiting for the result of a finished request. Only sessions keep results. */
  readonly owesResults?: boolean;
  /** Sets up the service. After an agent restart, it recovers the work in progress. */
  open(): Promise<void>;
  /** Rejects new requests. Accepted requests continue. */
  stopAccepting(): void;
  /** Disconnects all clients. The attempt stops the processes. */
  close(reason: string): void;
  /** Returns why a client cannot connect, or undefined if it can. */
  rejection(): ApiStatus | undefined;
  /** Serves one client until it disconnects. */
  connect(socket: MessageSocket): Promise<void>;
  /** Counts a connection to a port as activity until the returned function is called. Only sessions have ports. */
  hold?(socket: MessageSocket): () => void;
}

/** When a session must leave its Pod. */
export type MoveRequest = "WhenIdle" | "Now";

/** How long a service may be unused, in milliseconds. An absent value means no limit. */
export interface ServiceLimits {
  /** The limit on the time without a connected client. */
  readonly leaseMs?: number;
  /** The limit on the time without a request in progress. */
  readonly idleMs?: number;
}
