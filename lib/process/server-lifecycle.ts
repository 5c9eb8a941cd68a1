/** The startup and shutdown logic that all kruntimes servers share. */
import { randomBytes } from "node:crypto";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout } from "node:timers/promises";
import { Server as TlsServer } from "node:tls";
import type { Logger } from "#system/ports.ts";
import { connectionCloser, limitConnections } from "./server-limits.ts";

/**
 * The host of a server in a Pod. Node.js then listens on `::`, or on `0.0.0.0` if the kernel has no IPv6. Fastify would
 * replace an undefined host with `localhost`.
 */
export const allAddresses = "";

export const contextOf = ({ cert, key, clientCa }: KeyPair) => ({
  cert,
  key,
  ca: clientCa,
  minVersion: "TLSv1.2" as const,
});

/** Uses this pair for the server's new connections. A server without TLS has no pair. */
export function useKeyPair(server: Server, pair: KeyPair): void {
  if (!(server instanceof TlsServer)) return;

  server.setSecureContext(contextOf(pair));
  // Otherwise, earlier TLS sessions would resume without a certificate check.
  server.setTicketKeys(randomBytes(48));
}

interface LifecycleOptions {
  /** The maximum number of concurrent connections. */
  readonly connections: number;
  /** How long the server keeps serving after `close` is called, in milliseconds. Defaults to 0. */
  readonly lingerMs?: number | undefined;
  readonly logger: Logger;
  listen(): Promise<unknown>;
  /** Stops accepting connections, and resolves when all are closed. */
  close(): Promise<void>;
}

/** Starts listening on a port, and applies the server's limits. */
export async function serving(server: Server, lifecycle: LifecycleOptions): Promise<HttpServer> {
  limitConnections(server, lifecycle.connections, lifecycle.logger);
  const end = connectionCloser(server);
  await lifecycle.listen();
  let closing: Promise<void> | undefined;
  async function close(): Promise<void> {
    end.stopKeepAlive();
    if (lifecycle.lingerMs) await setTimeout(lifecycle.lingerMs);

    const closed = lifecycle.close();
    end.closeConnections();
    await closed;
  }

  return {
    port: (server.address() as AddressInfo).port,
    useKeyPair: (pair) => useKeyPair(server, pair),
    close() {
      closing ??= close();
      return closing;
    },
  };
}

export interface KeyPair {
  /** PEM. */
  readonly cert: string;
  readonly key: string;
  /**
   * The CA for client certificates, in PEM format. If it is set, clients without such a certificate are rejected.
   * Whether a certificate is required is fixed when the server starts.
   */
  readonly clientCa?: string;
}

export interface HttpServer {
  readonly port: number;
  /** Uses this pair for new connections. Open connections are not affected. */
  useKeyPair(pair: KeyPair): void;
  /** Stops accepting connections, completes the responses in progress, and resolves when all connections are closed. */
  close(): Promise<void>;
}
