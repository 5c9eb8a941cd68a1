/** The startup and shutdown logic that all kruntimes servers share. */
import { randomBytes } from "node:crypto";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { Server as TlsServer } from "node:tls";
import type { Logger } from "#kube/ports.ts";
import { connectionsEnd, limitConnections } from "./server-limits.ts";

export const contextOf = ({ cert, key, clientCa }: KeyPair) => ({
  cert,
  key,
  ca: clientCa,
  minVersion: "TLSv1.2" as const,
});

/** New connections of a server are made with this pair; one without TLS has none. */
export function useKeyPair(server: Server, pair: KeyPair): void {
  if (!(server instanceof TlsServer)) return;
  server.setSecureContext(contextOf(pair));
  // Sessions of before would be resumed without a look at the certificate.
  server.setTicketKeys(randomBytes(48));
}

interface Life {
  /** At a time. */
  readonly connections: number;
  readonly logger: Logger;
  listen(): Promise<unknown>;
  /** Takes no new connections, and resolves when all are closed. */
  close(): Promise<void>;
}

/** Has a server listen on a port, within its bounds. */
export async function serving(server: Server, life: Life): Promise<HttpServer> {
  limitConnections(server, life.connections, life.logger);
  const endConnections = connectionsEnd(server);
  await life.listen();
  return {
    port: (server.address() as AddressInfo).port,
    useKeyPair: (pair) => useKeyPair(server, pair),
    close() {
      const closed = life.close();
      endConnections();
      return closed;
    },
  };
}

export interface KeyPair {
  /** PEM. */
  readonly cert: string;
  readonly key: string;
  /**
   * The CA for client certificates, in PEM format. If it is set, clients without such a certificate are rejected. Whether a
   * certificate is required is fixed when the server starts.
   */
  readonly clientCa?: string;
}

export interface HttpServer {
  readonly port: number;
  /** New connections are made with this pair; those that are open keep theirs. */
  useKeyPair(pair: KeyPair): void;
  /** Takes no new connections, lets answers under way be completed, and resolves when all are closed. */
  close(): Promise<void>;
}
