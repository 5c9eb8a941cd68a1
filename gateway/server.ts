import type { Server as HttpsServer } from "node:https";
import Fastify, { type FastifyError, type FastifyInstance } from "fastify";
import type { Logger } from "#kube/ports.ts";
import { BodyRoom, takeRoom } from "#kube/process/body-room.ts";
import type { KeyPair } from "#kube/process/http-server.ts";
import { routeUpgrades } from "#kube/process/route-upgrades.ts";
import { contextOf, serving } from "#kube/process/server-life.ts";
import { keepAliveMs, patience } from "#kube/process/server-limits.ts";
import { failure, StatusError, TransportError } from "#kube/transport.ts";
import { DeletedError } from "#kube/watch-object.ts";

export interface GatewayLimits {
  /** Largest body of a request in bytes. */
  readonly bodyBytes: number;
  /** Room for the bodies of all requests at work in bytes. */
  readonly allBodiesBytes: number;
  /** Requests at work at a time, waiting ones included. */
  readonly requests: number;
  readonly connections: number;
}

export const defaultLimits: GatewayLimits = {
  bodyBytes: 1024 * 1024,
  allBodiesBytes: 128 * 1024 * 1024,
  requests: 512,
  connections: 2000,
};

export interface ServeGatewayOptions {
  /** 0 takes a free one. */
  readonly port: number;
  readonly host: string;
  readonly pair: KeyPair;
  readonly logger: Logger;
  readonly limits?: GatewayLimits;
  /** Adds what is served. */
  readonly routes: (gateway: FastifyInstance) => void;
}

export interface GatewayServer {
  readonly port: number;
  /** Requests under way. */
  readonly atWork: number;
  /** New connections are made with this pair. */
  useKeyPair(pair: KeyPair): void;
  /** Takes no new connections, lets answers under way be completed, and resolves when all are closed. */
  close(): Promise<void>;
}

/** The HTTPS server of the gateway: every failure is a Status, and what strangers send is bounded before it is kept. */
export async function serveGateway(options: ServeGatewayOptions): Promise<GatewayServer> {
  const { logger, pair, limits = defaultLimits } = options;
  const { requestTimeout: _, ...timeouts } = patience;
  const gateway = Fastify({
    logger: false,
    // How long an answer may take is the business of its function; a body has to come within the time of the headers' rule.
    https: {
      ...timeouts,
      requestTimeout: patience.requestTimeout,
      ...contextOf(pair),
      noDelay: true,
      // Who has no certificate, or a foreign one, may have a token.
      requestCert: pair.clientCa !== undefined,
      rejectUnauthorized: false,
    },
    keepAliveTimeout: keepAliveMs,
    bodyLimit: limits.bodyBytes,
    exposeHeadRoutes: false,
    forceCloseConnections: "idle",
    routerOptions: { maxParamLength: 512, ignoreTrailingSlash: true },
  });
  gateway.removeAllContentTypeParsers();
  gateway.addContentTypeParser("*", { parseAs: "buffer" }, (_request, body, done) => done(null, body));
  let atWork = 0;
  const room = new BodyRoom(limits.allBodiesBytes);
  gateway.addHook("onRequest", async (request, reply) => {
    if (!takeRoom(room, request.raw, reply.raw, limits.bodyBytes)) {
      throw new StatusError(
        failure(429, "TooManyRequests", "too many large requests at a time; try again in a moment"),
        1000,
      );
    }
    if (atWork >= limits.requests) {
      const message = `${limits.requests} requests are at work; try again in a moment`;
      throw new StatusError(failure(429, "TooManyRequests", message), 1000);
    }
    atWork++;
    reply.raw.once("close", () => {
      atWork--;
    });
  });
  gateway.setNotFoundHandler((request) => {
    const message = `there is no ${request.method} ${request.url.split("?")[0]}; GET /openapi.json lists what there is`;
    throw new StatusError(failure(404, "NotFound", message));
  });
  gateway.setErrorHandler((thrown: unknown, request, reply) => {
    const error = statusOf(thrown, limits);
    if (error.code >= 500 && error.code !== 503) logger.error("a request failed", { path: request.url, error: thrown });
    if (error.retryAfterMs !== undefined) reply.header("retry-after", Math.ceil(error.retryAfterMs / 1000));
    return reply
      .code(error.code)
      .type("application/json")
      .header("kruntimes-failure", error.status.reason ?? "Unknown")
      .send(JSON.stringify(error.status));
  });
  options.routes(gateway as unknown as FastifyInstance);
  const server = gateway.server as HttpsServer;
  routeUpgrades(server);
  const listen = () => gateway.listen({ port: options.port, host: options.host });
  return {
    ...(await serving(server, { connections: limits.connections, logger, listen, close: () => gateway.close() })),
    get atWork() {
      return atWork;
    },
  };
}

function statusOf(error: unknown, limits: GatewayLimits): StatusError {
  if (error instanceof StatusError) return error;
  if (error instanceof DeletedError) return new StatusError(failure(404, "NotFound", error.message));
  if (error instanceof TransportError) {
    const message = "the API server does not answer, so nobody can say what you may do; try again in a moment";
    return new StatusError(failure(503, "ServiceUnavailable", message), 1000, { cause: error });
  }
  if (isFastifyError(error)) {
    const { statusCode = 400, message } = error;
    if (statusCode !== 413) return new StatusError(failure(statusCode, "BadRequest", message));
    return new StatusError(failure(413, "RequestEntityTooLarge", `a request takes at most ${limits.bodyBytes} bytes`));
  }
  return new StatusError(failure(500, "InternalError", "the gateway could not answer; its log has the error"));
}

const isFastifyError = (error: unknown): error is FastifyError =>
  error instanceof Error && String((error as Partial<FastifyError>).code).startsWith("FST_");
