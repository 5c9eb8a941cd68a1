import Fastify, { type FastifyError, type FastifyInstance, type FastifyReply, type FastifyRequest } from "fastify";
import { loadDialects } from "#add-ons/index.ts";
import { failure, StatusError, TransportError } from "#kube/transport.ts";
import type { KeyPair } from "#process/http-server.ts";
import { contextOf, useKeyPair } from "#process/server-lifecycle.ts";
import { evictUnprotected, keepAliveMs, limitConnections, serverTimeouts } from "#process/server-limits.ts";
import type { BasePorts } from "#system/ports.ts";
import type { ErrorResponse } from "../protocol.ts";
import { addActionRoutes } from "./action-routes.ts";
import { addArchiveRoutes } from "./archive-routes.ts";
import { addArtifactRoutes } from "./artifact-routes.ts";
import type { Assets } from "./assets.ts";
import { callerResolver } from "./authentication.ts";
import type { Authenticator } from "./authenticator.ts";
import { addBatchRoutes } from "./batch-routes.ts";
import { ClusterProbe } from "./cluster-probe.ts";
import { functionLog } from "./function-log.ts";
import { addFunctionRoutes } from "./function-routes.ts";
import { withGithubValues } from "./github-titles.ts";
import { addJobResultRoutes } from "./job-result-routes.ts";
import { Live, statusOf } from "./live.ts";
import { LoginCookies } from "./login-cookies.ts";
import { addObjectRoutes } from "./object-routes.ts";
import { addOpenApiRoute } from "./openapi.ts";
import { requireIntent, requireLocalHost, requireSameOrigin, securityHeaders } from "./page-rules.ts";
import { addPreviewRoutes } from "./preview-routes.ts";
import { addReportRoutes } from "./report-routes.ts";
import { addRunRoutes } from "./run-routes.ts";
import { addSessionRoutes, type ConsoleInfo } from "./session-routes.ts";
import { SharedWatches } from "./shared-watches.ts";
import type { SingleSignOn } from "./single-sign-on.ts";
import { addSingleSignOnRoutes } from "./single-sign-on-routes.ts";
import { serveSockets } from "./sockets.ts";
import { addStartRoutes } from "./start-routes.ts";
import { TerminalRelay } from "./terminal-relay.ts";
import { UserLimits } from "./user-limits.ts";
import { addWorkflowRoutes } from "./workflow-routes.ts";

export interface ConsoleOptions extends ConsoleInfo, BasePorts {
  /** 0 picks a free port. */
  readonly port: number;
  readonly host: string;
  readonly authenticator: Authenticator;
  /** The 32-byte key that encrypts logins. */
  readonly key: Uint8Array;
  /** Serves over TLS. Without it only this machine is served. */
  readonly tls?: KeyPair;
  /** An alternative to logging in by pasting a token. */
  readonly singleSignOn: SingleSignOn | undefined;
  readonly assets: Assets;
}

export interface Console {
  readonly port: number;
  /** Returns the number of open pages and the number of upstream watches that serve them. */
  readonly stats: () => { readonly pages: number; readonly watches: number };
  /** Uses this key pair for new connections. */
  useKeyPair(pair: KeyPair): void;
  close(): Promise<void>;
}

/** Enough for anything that a user types, such as the inputs of a Workflow. */
const maxBodyBytes = 256 * 1024;

/** Each page has one long-lived connection, and a few more for its files. */
const maxConnections = 2000;

/** Serves the console's page and its API. Every request to the cluster uses the viewer's permissions. */
export async function serveConsole(options: ConsoleOptions): Promise<Console> {
  await loadDialects();

  const { assets, clock, authenticator, logger, tls } = options;
  const secure = tls !== undefined;
  const app = Fastify({
    logger: false,
    forceCloseConnections: true,
    bodyLimit: maxBodyBytes,
    exposeHeadRoutes: false,
    // The maximum length of an object's name. The default is 100.
    routerOptions: { maxParamLength: 253 },
    keepAliveTimeout: keepAliveMs,
    requestTimeout: serverTimeouts.requestTimeout,
    https: tls === undefined ? null : { ...serverTimeouts, ...contextOf(tls) },
  }) as unknown as FastifyInstance;
  limitConnections(app.server, maxConnections, logger);
  const protect = evictUnprotected(app.server);
  const cookies = new LoginCookies({ key: options.key, clock, secure, port: () => portOf(app, options.port) });
  const callerOf = callerResolver(cookies, authenticator, clock);
  const limits = new UserLimits(authenticator.own);

  // This runs before any of the body is read.
  app.addHook("onRequest", async (request, reply) => {
    reply.headers(securityHeaders);
    if (!secure) requireLocalHost(request.headers);

    const isApi = request.url.startsWith("/api/");
    const isWrite = request.method !== "GET";
    if (isApi) reply.header("cache-control", "no-store");
    if (isWrite) requireIntent(request.headers);
    if (request.routeOptions.config.isPublic || !(isApi || isWrite)) return;

    const caller = await callerOf(request);
    if (isWrite) limits.hold("write", caller, reply.raw);

    protect(reply.raw);
  });
  app.setErrorHandler((error: unknown, request, reply) => {
    const errorResponse = toErrorResponse(error);
    if (errorResponse.code >= 500) logger.error("a request failed", { path: request.url, error });
    if (errorResponse.code === 429) reply.header("retry-after", 1);
    return reply.code(errorResponse.code).send(errorResponse);
  });
  app.setNotFoundHandler((request, reply) => servePage(request, reply, assets));
  addOpenApiRoute(app);
  addSessionRoutes(app, { ...options, cookies, callerOf });
  addSingleSignOnRoutes(app, { ...options, cookies });
  addObjectRoutes(app, callerOf, withGithubValues);
  addActionRoutes(app, callerOf, options);
  addPreviewRoutes(app, callerOf, clock);
  addStartRoutes(app, callerOf, options);
  addArchiveRoutes(app, callerOf);
  addJobResultRoutes(app, callerOf);
  addWorkflowRoutes(app, callerOf, clock);
  addFunctionRoutes(app, callerOf);
  addBatchRoutes(app, callerOf, options);
  addRunRoutes(app, callerOf, { ...options, limits });
  addArtifactRoutes(app, callerOf, { ...options, limits });
  addReportRoutes(app, callerOf, { ...options, limits });

  const probe = new ClusterProbe(clock);
  const watches = new SharedWatches(options);
  await app.listen({ port: options.port, host: options.host });
  const sockets = serveSockets(app.server, {
    path: /^\/api\/(live|terminal\/[a-z0-9-]{1,63}\/[a-z0-9][a-z0-9.-]{0,252})$/,
    protect,
    async open(request) {
      if (!secure) requireLocalHost(request.headers);

      requireSameOrigin(request.headers);
      const caller = await callerOf(request);
      limits.hold("stream", caller, request.socket);
      const [, , kind, namespace = "", name = ""] = request.url?.split("?")[0]?.split("/") ?? [];
      if (kind === "terminal") return (page) => new TerminalRelay(page, { namespace, name }, { caller, clock });
      return (page) => new Live(page, { caller, watches, probe, clock, random: options.random, logger, functionLog });
    },
  });
  return {
    port: portOf(app, options.port),
    stats: () => ({ pages: sockets.size(), watches: watches.size }),
    useKeyPair: (pair) => useKeyPair(app.server, pair),
    async close() {
      sockets.close();
      watches.close();
      await app.close();
      authenticator.close();
    },
  };
}

function portOf({ server }: FastifyInstance, requestedPort: number): number {
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : requestedPort;
}

function toErrorResponse(error: unknown): ErrorResponse {
  if (error instanceof StatusError) return error.status;

  const { code, statusCode = 400, message } = error as Partial<FastifyError>;
  if (code?.startsWith("FST_")) return failure(statusCode, "BadRequest", message ?? "the request is invalid");
  if (!(error instanceof TransportError)) return statusOf(error);
  return failure(503, "ServiceUnavailable", `could not reach the cluster; try again in a moment (${error.message})`);
}

/** Serves the page's files. Any other path is a client-side route of the page. */
function servePage(request: FastifyRequest, reply: FastifyReply, assets: Assets): FastifyReply {
  const path = request.url.split("?")[0] ?? "/";
  const file = assets.get(path);
  const isView = request.method === "GET" && !path.startsWith("/api/") && !path.startsWith("/assets/");
  const found = file ?? (isView ? assets.get("/index.html") : undefined);
  if (found === undefined) throw new StatusError(failure(404, "NotFound", `there is no ${request.method} ${path}`));

  // The names of files below /assets/ change with their content.
  reply.header("cache-control", path.startsWith("/assets/") ? "public, max-age=31536000, immutable" : "no-cache");
  const zipped = found.gzip !== undefined && /\bgzip\b/.test(String(request.headers["accept-encoding"]));
  if (zipped) reply.header("content-encoding", "gzip");
  return reply
    .header("vary", "accept-encoding")
    .type(found.type)
    .send(zipped ? found.gzip : found.content);
}
