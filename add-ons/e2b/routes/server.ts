/**
 * Adapter for the server of the E2B-compatible API. It listens apart from the gateway's own API, because it has another
 * certificate and serves untrusted content.
 */

import type { IncomingMessage, ServerResponse } from "node:http";
import { type ListenerOptions, listen } from "#gateway/ports/listener.ts";
import { isWebSocket } from "#gateway/ports/proxy.ts";
import { ByteBudget } from "#process/byte-budget.ts";
import type { HttpServer } from "#process/http-server.ts";
import type { Logger } from "#system/ports.ts";
import { isRpc, sendRpcError } from "./connect-protocol.ts";
import { endedDuringStream, expectedError, httpError } from "./errors.ts";
import { Exchange } from "./exchange.ts";
import { E2bRouter, type E2bRouterDeps, interpreterPort, type Target } from "./router.ts";

/** The memory for the messages, listings, results and downloads of all requests together. */
const maxBufferedBytes = 256 * 1024 * 1024;
/** An API key is twice as long as its token. */
const maxHeaderBytes = 32 * 1024;

export interface E2bServerOptions extends Omit<E2bRouterDeps, "base">, ListenerOptions {
  /** Returns the URL on whose subdomains sandboxes are served, given the port on which the server listens. */
  readonly base: (port: number) => URL | undefined;
}

export async function serveE2b(options: E2bServerOptions): Promise<HttpServer> {
  const { clock, logger } = options;
  const budget = new ByteBudget(maxBufferedBytes);
  const { server, served, protect, webSockets } = await listen({ ...options, maxHeaderBytes }, () => router.close());
  const router: E2bRouter = new E2bRouter({ ...options, base: options.base(served.port) });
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
