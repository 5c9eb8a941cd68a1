import { X509Certificate } from "node:crypto";
import type { Server } from "node:https";
import type { TLSSocket } from "node:tls";
import Fastify, { type FastifyError, type FastifyInstance, type FastifyReply } from "fastify";
import type { ApiStatus } from "#api/meta.ts";
import { failure, StatusError } from "#kube/transport.ts";
import type { KeyPair } from "#process/http-server.ts";
import { allAddresses, contextOf, serving } from "#process/server-lifecycle.ts";
import { evictUnprotected, keepAliveMs, serverTimeouts } from "#process/server-limits.ts";
import { isFastifyError } from "#serving/failures.ts";
import type { Logger } from "#system/ports.ts";
import { statusErrorOf } from "../logs/errors.ts";
import { type Caller, callerOf, type Peer } from "./identity.ts";
import type { RequestHeaders } from "./request-header.ts";

declare module "fastify" {
  interface FastifyRequest {
    /** The caller, as identified by the API server. */
    caller: Caller;
  }
}

export type Api = FastifyInstance<Server>;

export interface ServeApiOptions {
  /** 0 picks a free port. */
  readonly port: number;
  readonly pair: KeyPair;
  readonly requestHeaders: RequestHeaders;
  readonly logger: Logger;
  /** How long the server keeps serving after `close` is called, in milliseconds. Defaults to 0. */
  readonly lingerMs?: number;
  /** Registers the routes. */
  readonly routes: (api: Api) => void;
  /** Called with the status code when each response starts. */
  readonly onResponse: (code: number) => void;
}

export interface ApiServer {
  readonly port: number;
  /** Uses this key pair for new connections. */
  useKeyPair(pair: KeyPair): void;
  /** Authenticates connections with this configuration from now on. */
  useRequestHeaders(headers: RequestHeaders): void;
  /** Stops accepting connections, lets responses in progress finish, and resolves when all connections are closed. */
  close(): Promise<void>;
}

/**
 * Matches the API server's header limit, in bytes. The API server forwards a user's groups, and there may be thousands.
 */
const maxHeaderSize = 1024 * 1024;

/**
 * Enough for 1,000 streams from each of two API servers, 1,000 sessions, 1,024 function calls, and their other
 * requests.
 */
const maxConnections = 4500;

/**
 * Only this many callers other than the API server get an error response, because each may send headers of the maximum
 * size.
 */
const maxUntrustedConnections = 50;

/** The idle time after which the kernel starts sending keep-alive probes, in milliseconds. */
const keepAliveProbeMs = 30_000;

/**
 * The HTTPS server for an APIService. Any client other than the API server gets a 401, and every failure is returned as
 * a Status.
 */
export async function serveApi(options: ServeApiOptions): Promise<ApiServer> {
  const { logger } = options;
  let pair = options.pair;
  let config = options.requestHeaders;
  const withCallers = () => ({ ...pair, clientCa: config.ca });
  const api: Api = Fastify({
    logger: false,
    https: {
      ...contextOf(withCallers()),
      ...serverTimeouts,
      maxHeaderSize,
      requestCert: true,
      // Reject with a Status instead, so that users who call the Service by mistake learn why.
      rejectUnauthorized: false,
      keepAlive: true,
      keepAliveInitialDelay: keepAliveProbeMs,
      noDelay: true,
    },
    keepAliveTimeout: keepAliveMs,
    requestTimeout: serverTimeouts.requestTimeout,
    exposeHeadRoutes: false,
    forceCloseConnections: "idle",
    return503OnClosing: false,
    routerOptions: { maxParamLength: 512, ignoreTrailingSlash: true },
    frameworkErrors: (error, _request, reply) => sendStatus(reply, frameworkStatus(error)),
  });
  const peers = new WeakMap<object, { readonly config: RequestHeaders; readonly peer: Peer }>();

  function peerOf(socket: TLSSocket): Peer {
    const cached = peers.get(socket);
    if (cached?.config === config) return cached.peer;

    const certificate = socket.getPeerX509Certificate();
    const name = certificate?.toLegacyObject().subject?.CN;
    const peer = {
      // The result of the handshake is valid only for the CAs that were trusted at that time.
      trusted:
        socket.authorized && certificate !== undefined && (cached === undefined || isSignedBy(certificate, config)),
      name: typeof name === "string" ? name : undefined,
    };
    peers.set(socket, { config, peer });
    return peer;
  }

  const protect = evictUnprotected(api.server);
  api.decorateRequest("caller");
  api.addHook("onRequest", async (request, reply) => {
    request.caller = callerOf(peerOf(request.raw.socket as TLSSocket), request.raw.headersDistinct, config);
    protect(reply.raw);
  });
  // Only function calls take a body, and they have a separate parser. Any other body is discarded.
  api.removeAllContentTypeParsers();
  api.addContentTypeParser("*", (_request, payload, done) => {
    payload.resume();
    payload.on("end", () => done(null));
  });
  api.addHook("onResponse", async (_request, reply) => options.onResponse(reply.statusCode));
  api.setNotFoundHandler((request) => {
    const path = request.url.split("?")[0];
    throw new StatusError(failure(404, "NotFound", `there is no ${request.method} ${path}`));
  });
  api.setErrorHandler((thrown: unknown, request, reply) => {
    const error = isFastifyError(thrown) ? new StatusError(frameworkStatus(thrown)) : statusErrorOf(thrown);
    if (error.code >= 500 && error.code !== 503) logger.error("a request failed", { path: request.url, error: thrown });
    if (error.retryAfterMs !== undefined) reply.header("retry-after", Math.ceil(error.retryAfterMs / 1000));
    return sendStatus(reply, error.status);
  });
  options.routes(api);

  const { server } = api;
  // Node would drop all headers after the first 2,000, and the user name comes after the groups.
  server.maxHeadersCount = 0;
  const listen = () => api.listen({ port: options.port, host: allAddresses });
  const served = await serving(server, {
    connections: maxConnections,
    lingerMs: options.lingerMs,
    logger,
    listen,
    close: () => api.close(),
  });
  let untrustedConnections = 0;
  server.on("secureConnection", (socket) => {
    if (peerOf(socket).trusted) return;
    if (untrustedConnections === maxUntrustedConnections) {
      socket.destroy();
      return;
    }

    untrustedConnections++;
    socket.once("close", () => {
      untrustedConnections--;
    });
  });
  const renew = () => served.useKeyPair(withCallers());
  return {
    ...served,
    useKeyPair(next) {
      pair = next;
      renew();
    },
    useRequestHeaders(next) {
      config = next;
      renew();
    },
  };
}

/** Whether one of the CAs signed the certificate directly. The chain was verified during the handshake. */
function isSignedBy(certificate: X509Certificate, { ca }: RequestHeaders): boolean {
  const caBundle = ca.match(/-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g) ?? [];
  return caBundle.some((pem) => {
    const ca = new X509Certificate(pem);
    return certificate.checkIssued(ca) && certificate.verify(ca.publicKey);
  });
}

/** Converts an error that occurs before routing, such as a malformed path, to a Status. */
function frameworkStatus({ statusCode = 400, message }: FastifyError): ApiStatus {
  return failure(statusCode, statusCode === 413 ? "RequestEntityTooLarge" : "BadRequest", message);
}

function sendStatus(reply: FastifyReply, status: ApiStatus): FastifyReply {
  return reply.code(status.code).type("application/json").send(JSON.stringify(status));
}
