import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer, type Server as TlsServer } from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import type { Logger } from "#kube/ports.ts";
import { contextOf, type HttpServer, type KeyPair, serving } from "#process/server-lifecycle.ts";
import { clip } from "#util/text.ts";
import { type BodyShare, ByteBudget } from "./byte-budget.ts";
import type { EarlyPort } from "./early-port.ts";
import { evictUnprotected, keepAliveMs, serverTimeouts } from "./server-limits.ts";

export type { HttpServer, KeyPair };

export interface HttpRequest {
  /** Without the query. */
  readonly path: string;
  /** UTF-8; empty for GET. */
  readonly body: string;
  /** Aborted when the client disconnects. */
  readonly signal: AbortSignal;
}

/** A request with the exact bytes of its body. */
export interface RawHttpRequest extends Pick<IncomingMessage, "method" | "headers"> {
  /** Without the query. */
  readonly path: string;
  readonly body: Buffer;
}

export interface HttpAnswer {
  readonly status: number;
  /** Default `text/plain; charset=utf-8`. */
  readonly type?: string;
  /** When to retry, in seconds. */
  readonly retryAfter?: number;
  readonly body: string;
}

/** Maps `GET /path` or `POST /path` to its handler. */
export type Routes = Readonly<Record<string, (request: HttpRequest) => HttpAnswer | Promise<HttpAnswer>>>;

export interface ServeOptions {
  readonly routes: Routes;
  /** Handles the requests that match no route. By default, they get a 404. */
  readonly fallback?: (request: RawHttpRequest) => Promise<HttpAnswer>;
  /** Called with the status code if a body is rejected or a handler throws. */
  readonly onFailure?: (status: number) => void;
  readonly logger: Logger;
  /** 0 selects a free port. */
  readonly port: number;
  /** The same port, if it is already open. */
  readonly early?: EarlyPort | undefined;
  /** Default: all addresses of the Pod. */
  readonly host?: string;
  /** Serves HTTPS. */
  readonly tls?: KeyPair;
  /** Largest body of a request in bytes; default 0, no body. */
  readonly maxBodyBytes?: number;
  /** The budget for all request bodies in progress, in bytes. Default: twice the largest body. Requests beyond it get a 503. */
  readonly bodyBudgetBytes?: number;
  /**
   * The maximum number of connections. Default: 200. At the limit, connections without a complete request in progress are
   * closed.
   */
  readonly connections?: number;
}

/** A request whose body is rejected before it is fully read. */
class RefusedBody extends Error {
  readonly answer: HttpAnswer;

  constructor(answer: HttpAnswer) {
    super(answer.body);
    this.answer = answer;
  }
}

/** A response is aborted if the client reads nothing for this many milliseconds. */
const slowestReaderMs = 30_000;

export interface RetiringServer extends HttpServer {
  /**
   * Asks clients to close each connection after its next response, and waits up to `timeoutMs` for that. Call it before `close`,
   * which closes idle connections even if a client is about to send a request on them.
   */
  retire(timeoutMs: number): Promise<void>;
}

/** Starts a small HTTP server for probes, metrics and admission reviews. It matches exact paths and buffers whole bodies. */
export async function serveHttp(options: ServeOptions): Promise<RetiringServer> {
  const { routes, logger, tls, maxBodyBytes = 0 } = options;
  const bodyBudget = new ByteBudget(options.bodyBudgetBytes ?? 2 * maxBodyBytes);
  let closing = false;
  const listener = (request: IncomingMessage, response: ServerResponse) => {
    answerTo(request, response).then(
      (answer) => send(response, answer, closing),
      (error: unknown) => {
        if (response.destroyed) return;
        options.onFailure?.(error instanceof RefusedBody ? error.answer.status : 500);
        if (error instanceof RefusedBody) return send(response, error.answer, true);
        logger.error("could not handle a request", { path: clip(request.url ?? "", 200), error });
        send(response, { status: 500, body: "internal error; see the component's log for details\n" }, closing);
      },
    );
  };
  const settings = { ...serverTimeouts, keepAliveTimeout: keepAliveMs };
  const secure =
    tls === undefined ? undefined : createTlsServer({ ...settings, ...contextOf(tls), ...demandOf(tls) }, listener);
  secure?.on("tlsClientError", (error) => {
    if (tls?.clientCa !== undefined)
      logger.info("rejected a client during the TLS handshake", { error: error.message });
  });
  const server: Server | TlsServer = secure ?? createServer(settings, listener);
  const protect = evictUnprotected(server);

  async function answerTo(request: IncomingMessage, response: ServerResponse): Promise<HttpAnswer> {
    const path = (request.url ?? "/").split("?")[0] ?? "/";
    const route = routes[`${request.method} ${path}`];
    const gone = new AbortController();
    const handle = route
      ? ({ body }: RawHttpRequest) => route({ path, body: body.toString("utf8"), signal: gone.signal })
      : options.fallback;
    if (handle === undefined) {
      request.resume();
      return { status: 404, body: `not found; available routes: ${Object.keys(routes).join(", ")}\n` };
    }
    response.on("close", () => gone.abort("closed")); // without a reason it would build an exception each time
    const share = bodyBudget.open();
    response.on("close", share.free);
    const body = await readBody(request, maxBodyBytes, share);
    protect(response);
    return handle({ method: request.method, path, headers: request.headers, body });
  }

  const served = await serving(server, {
    connections: options.connections ?? 200,
    logger,
    listen: () => options.early?.(server) ?? once(server.listen(options.port, options.host), "listening"),
    close: () =>
      new Promise((resolve) => {
        closing = true;
        server.close(() => resolve());
      }),
  });
  server.on("error", (error) => logger.error("the HTTP server failed", { error }));
  const countConnections = promisify(server.getConnections.bind(server));
  return {
    ...served,
    async retire(timeoutMs) {
      closing = true;
      const timeout = AbortSignal.timeout(timeoutMs);
      while (!timeout.aborted && (await countConnections()) > 0) await sleep(50);
    },
  };
}

const demandOf = ({ clientCa }: KeyPair) =>
  clientCa === undefined ? {} : { requestCert: true, rejectUnauthorized: true };

const tooLarge = (maxBytes: number) =>
  new RefusedBody({ status: 413, body: `the request is larger than ${maxBytes} bytes\n` });

const budgetExhausted = () =>
  new RefusedBody({
    status: 503,
    body: "too many large requests are in progress; try again in a moment\n",
    retryAfter: 1,
  });

async function readBody(request: IncomingMessage, maxBytes: number, share: BodyShare): Promise<Buffer> {
  if (Number(request.headers["content-length"] ?? 0) > maxBytes) throw tooLarge(maxBytes);
  const chunks: Buffer[] = [];
  let size = 0;
  // Keep the connection open, because a rejection has to be sent on it.
  for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > maxBytes) throw tooLarge(maxBytes);
    if (!share.grow(chunk.length)) throw budgetExhausted();
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** @param last whether to close the connection after this response */
function send(response: ServerResponse, { status, type, body, retryAfter }: HttpAnswer, last: boolean): void {
  if (response.headersSent || response.destroyed) return;
  response.setTimeout(slowestReaderMs);
  response.setHeader("content-type", type ?? "text/plain; charset=utf-8");
  response.setHeader("content-length", Buffer.byteLength(body));
  if (retryAfter !== undefined) response.setHeader("retry-after", retryAfter);
  if (last) response.setHeader("connection", "close");
  response.writeHead(status);
  response.end(body);
}
