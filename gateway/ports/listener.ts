import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { Socket } from "node:net";
import { routeUpgrades } from "#process/route-upgrades.ts";
import { contextOf, type KeyPair, serving } from "#process/server-lifecycle.ts";
import { evictUnprotected, serverTimeouts } from "#process/server-limits.ts";
import type { Logger } from "#system/ports.ts";
import { isWebSocket } from "./proxy.ts";

const maxConnections = 2000;
/** As for the gateway's API, a load balancer must be the side that closes an idle connection. */
const keepAliveMs = 620_000;

export interface ListenerOptions {
  readonly logger: Logger;
  /** 0 picks a free port. */
  readonly port: number;
  readonly host: string;
  /** Without a key pair, the server speaks plain HTTP, which is safe only on a loopback address. */
  readonly pair?: KeyPair;
  readonly lingerMs?: number;
}

/** Listens for requests to sessions. Closing it destroys the sockets in `webSockets`, and then calls `onClosed`. */
export async function listen(options: ListenerOptions & { readonly maxHeaderBytes?: number }, onClosed: () => unknown) {
  const { logger, pair, maxHeaderBytes } = options;
  const settings = {
    ...serverTimeouts,
    // An upload can take any time. A request without valid credentials is rejected before its body arrives.
    requestTimeout: 0,
    keepAliveTimeout: keepAliveMs,
    maxHeaderSize: maxHeaderBytes,
    noDelay: true,
    shouldUpgradeCallback: isWebSocket,
  };
  const server = pair === undefined ? createServer(settings) : createTlsServer({ ...settings, ...contextOf(pair) });
  const protect = evictUnprotected(server);
  const webSockets = new Set<Socket>();
  routeUpgrades(server);
  const served = await serving(server, {
    connections: maxConnections,
    lingerMs: options.lingerMs,
    logger,
    listen: () => once(server.listen(options.port, options.host), "listening"),
    async close() {
      const closed = once(server.close(), "close");
      for (const socket of webSockets) socket.destroy();
      await closed;
      await onClosed();
    },
  });
  return { server, served, protect, webSockets };
}
