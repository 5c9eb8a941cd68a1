/**
 * Adapter for the server of the E2B-compatible API. It listens apart from the gateway's own API, because it has another
 * certificate and serves untrusted content.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { Socket } from "node:net";
import type { Logger } from "#kube/ports.ts";
import { ByteBudget } from "#process/byte-budget.ts";
import type { HttpServer, KeyPair } from "#process/http-server.ts";
import { routeUpgrades } from "#process/route-upgrades.ts";
import { contextOf, serving } from "#process/server-lifecycle.ts";
import { evictUnprotected, serverTimeouts } from "#process/server-limits.ts";
import { isWebSocket } from "../ports/proxy.ts";
import { isRpc, sendRpcError } from "./connect-protocol.ts";
import { endedDuringStream, expectedError, httpError } from "./errors.ts";
import { Exchange } from "./exchange.ts";
import { E2bRouter, type E2bRouterDeps, interpreterPort, type Target } from "./router.ts";

const maxConnections = 2000;
/** The memory for the messages, listings, results and downloads of all requests together. */
const maxBufferedBytes = 256 * 1024 * 1024;
/** As for the gateway's API, a load balancer must be the side that closes an idle connection. */
const keepAliveMs = 620_000;
/** An API key is twice as long as its token. */
const maxHeaderBytes = 32 * 1024;

export interface E2bServerOptions extends Omit<E2bRouterDeps, "base"> {
  readonly logger: Logger;
  /** Returns the URL on whose subdomains sandboxes are served, given the port on which the server listens. */
  readonly base: (port: number) => URL | undefined;
  /** 0 picks a free port. */
  readonly port: number;
  readonly host: string;
  /** Without a key pair, the server speaks plain HTTP, which is safe only on a loopback address. */
  readonly pair?: KeyPair;
  readonly lingerMs?: number;
}

export async function serveE2b(options: E2bServerOptions): Promise<HttpServer> {
  const { clock, logger, pair } = options;
  const settings = {
    ...serverTimeouts,
    // An upload can take any time. A request without valid credentials is answered before its body arrives.
    requestTimeout: 0,
    keepAliveTimeout: keepAliveMs,
    maxHeaderSize: maxHeaderBytes,
    noDelay: true,
    shouldUpgradeCallback: isWebSocket,
  };
  const server = pair === undefined ? createServer(settings) : createTlsServer({ ...settings, ...contextOf(pair) });
  const protect = evictUnprotected(server);
  const budget = new ByteBudget(maxBufferedBytes);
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
      await router.close();
    },
  });
  const router = new E2bRouter({ ...options, base: options.base(served.port) });
  server.on("request", async (request: IncomingMessage, response: ServerResponse) => {
    using exchange = new Exchange(request, response, clock, budget);
    const { socket } = request;
    if (isWebSocket(request)) webSockets.add(socket);
    try {
      if (!exchange.path.startsWith("/")) throw httpError(400, "the request target must be a path");
      await router.serve(exchange, () => protect(response));
    } catch (error) {
      if (!exchange.signal.aborted) sendFailure(exchange, error, router.targetOf(exchange), logger);
    } finally {
      webSockets.delete(socket);
    }
  });
  return served;
}

function sendFailure(exchange: Exchange, thrown: unknown, target: Target | undefined, logger: Logger): void {
  const { response } = exchange;
  const expected = expectedError(thrown);
  if (expected === undefined) logger.error("an E2B request failed", { path: exchange.path, error: thrown });
  const error = expected ?? httpError(500, "internal error in the gateway; see its log for details");
  const { code, message } = error;
  exchange.discardBody();
  const isForRpc = target !== undefined && isRpc(exchange);
  if (isForRpc && code !== 502) sendRpcError(exchange, error);
  else if (isForRpc && response.headersSent) sendRpcError(exchange, endedDuringStream());
  // When any other stream breaks, the SDKs check whether the sandbox is still running, and report the reason.
  else if (response.headersSent) response.destroy();
  // The code interpreter's SDKs show the whole body as the message.
  else if (target?.port === interpreterPort) exchange.send(code, message);
  else if (code === 502) exchange.send(code, { code, message, sandboxId: target?.id });
  else exchange.send(code, { code, message }, code === 429 ? { "retry-after": "1" } : {});
}
