/**
 * Adapter for the server of port URLs. It listens apart from the gateway's API, because it has another certificate,
 * serves untrusted content, and never accepts Kubernetes credentials.
 */

import type { IncomingMessage, ServerResponse } from "node:http";
import { addressOf, type PortSite } from "#agent-link/port-urls.ts";
import { failureHeader } from "#api/gateway/api.ts";
import { PortConnections, type PortConnectionsDeps } from "#gateway/ports/connections.ts";
import { requestHeaders, splitToken } from "#gateway/ports/headers.ts";
import { type ListenerOptions, listen } from "#gateway/ports/listener.ts";
import { isWebSocket, proxy } from "#gateway/ports/proxy.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { ConnectionLimiter } from "#process/connection-limiter.ts";
import type { HttpServer } from "#process/http-server.ts";
import type { Logger } from "#system/ports.ts";
import { authorize } from "./authorize.ts";
import { signInPage } from "./sign-in.ts";

/** The limits of one replica. A WebSocket counts as a request for as long as it is open. */
const maxRequests = 1000;
const maxRequestsPerUser = 500;

export interface PortServerOptions extends PortConnectionsDeps, ListenerOptions {
  /** Returns the site, given the port on which the server listens. */
  readonly site: (port: number) => PortSite;
}

export async function servePorts(options: PortServerOptions): Promise<HttpServer & { readonly site: PortSite }> {
  const { clock, logger } = options;
  const limiter = new ConnectionLimiter("requests to the ports of sessions", maxRequests, maxRequestsPerUser);
  const connections = new PortConnections(options);
  const { server, served, protect, webSockets } = await listen(options, () => connections.destroy());
  const site = options.site(served.port);

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url = "", method, headers, socket } = request;
    if (!url.startsWith("/")) throw new StatusError(failure(400, "BadRequest", "the request target must be a path"));

    const authorized = authorize(site, url, headers, clock.now());
    const { grant, source } = authorized;
    if (source === "query" && method === "GET" && isNavigation(request)) {
      const page = signInPage(authorized, clock.now());
      return void response.writeHead(200, page.headers).end(page.body);
    }

    using cleanup = new DisposableStack();
    cleanup.defer(limiter.take(grant.user));
    // A stream or a WebSocket must not outlive its token.
    cleanup.defer(clock.after(grant.expiresAt - clock.now(), () => socket.destroy()));
    if (isWebSocket(request)) {
      webSockets.add(socket);
      cleanup.defer(() => void webSockets.delete(socket));
    }

    protect(response);
    const forwarded = requestHeaders(headers, addressOf(site, grant), source === "cookie");
    await proxy(request, response, { connections, grant, path: splitToken(url).url, headers: forwarded });
  }

  server.on("request", (request, response) => {
    serve(request, response).catch((error: unknown) => sendFailure(response, error, logger));
  });
  return { ...served, site };
}

const isNavigation = ({ headers }: IncomingMessage): boolean => headers["sec-fetch-mode"] === "navigate";

function sendFailure(response: ServerResponse, error: unknown, logger: Logger): void {
  if (response.headersSent) return void response.destroy();
  if (!(error instanceof StatusError)) logger.error("a request to a port failed", { error });

  const status =
    error instanceof StatusError
      ? error.status
      : failure(500, "InternalError", "internal error in the gateway; see its log for details");
  response.writeHead(status.code, {
    "content-type": "application/json",
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
    [failureHeader]: status.reason ?? "Unknown",
    ...(status.code === 429 && { "retry-after": "1" }),
  });
  response.end(JSON.stringify(status));
}
