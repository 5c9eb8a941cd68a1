import type { ApiStatus } from "#api/meta.ts";
import type { MessageSocket } from "#kube/transport.ts";

/** What takes requests while its Run is Ready: a session, or a function. */
export interface Service {
  /** Requests that were accepted and are not over. */
  readonly busy: number;
  /** Clients that are connected. */
  readonly connected: number;
  /** Puts everything in place. After a restart of the agent it finds again what was under way. */
  open(): Promise<void>;
  /** Rejects new requests. Accepted requests continue. */
  refuse(): void;
  /** Sends all clients away. Processes are ended by the attempt. */
  close(reason: string): void;
  /** Why a client cannot connect; undefined when it can. */
  refusal(): ApiStatus | undefined;
  /** Serves one client until it leaves. */
  connect(socket: MessageSocket): Promise<void>;
}

/** How long a service may be unused, in milliseconds. An absent value means no limit. */
export interface ServiceLimits {
  /** Without a connected client. */
  readonly leaseMs?: number;
  /** The limit on the time without a request in progress. */
  readonly idleMs?: number;
}
