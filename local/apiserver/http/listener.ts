import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { maxBodyBytes } from "#apiserver/decode.ts";
import { failure } from "#kube/transport.ts";
import { type BodyShare, ByteBudget } from "#process/byte-budget.ts";
import { drained } from "#process/drained.ts";
import type { Certificate } from "#tls/certificate.ts";
import { type HttpHandler, type HttpResponse, statusResponse } from "./message.ts";
import { serveUpgrades, type Upgrades } from "./upgrades.ts";

export interface HttpListener {
  /** `http://127.0.0.1:PORT`, or `https:`. */
  readonly url: string;
  readonly port: number;
  close(): Promise<void>;
}

/** Serves a request whose body and response must be streamed unchanged. Returns false to leave it to the API server. */
export type DirectHandler = (request: IncomingMessage, response: ServerResponse) => boolean;

export interface ListenOptions {
  /** Is offered every authorized request first. */
  readonly direct?: DirectHandler;
  /** Default: a free port. */
  readonly port?: number;
  /** The certificate for serving HTTPS. */
  readonly tls?: Certificate;
  /** Handles connections that request a protocol upgrade. */
  readonly upgrades?: Upgrades;
  /**
   * Checks the Authorization header. If it fails, the handler gets the request without its body. By default, all
   * requests pass.
   */
  readonly authorized?: (authorization: string | undefined) => boolean;
}

/** The limit in bytes. It matches the Kubernetes API server, because selectors and tokens can be long. */
const maxHeaderSize = 1024 * 1024;

/** The total size of the bodies of all requests in progress, in bytes. */
const bodyBudgetBytes = 128 * 1024 * 1024;

const responseClosed = new DOMException("the response has been closed", "AbortError");

/**
 * Serves a handler over HTTP/1.1 on loopback. Loopback and the handler's token are the only protection, because this
 * server is for one user on one machine.
 */
export async function listen(
  handler: HttpHandler,
  { port = 0, tls, upgrades, direct, authorized = () => true }: ListenOptions = {},
): Promise<HttpListener> {
  const bodyBudget = new ByteBudget(bodyBudgetBytes);
  const listener: RequestListener = (request, response) => {
    // Every user of the machine can connect, but only callers with the token may use the memory for bodies.
    const budget = authorized(request.headers.authorization) ? bodyBudget : undefined;
    if (budget !== undefined && direct?.(request, response)) return;

    // Send no response if the connection has to be dropped.
    serve(handler, request, response, budget).catch(() => response.destroy());
  };

  const server =
    tls === undefined
      ? createServer({ maxHeaderSize }, listener)
      : createTlsServer({ ...tls, maxHeaderSize }, listener);
  serveUpgrades(server, upgrades);
  // A watch is idle for as long as nothing changes.
  server.requestTimeout = 0;
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(port, "127.0.0.1", resolve);
  });
  const taken = portOf(server);
  const scheme = tls === undefined ? "http" : "https";
  return { url: `${scheme}://127.0.0.1:${taken}`, port: taken, close: () => closed(server, upgrades) };
}

function portOf(server: Server): number {
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("the listener has no port");
  return address.port;
}

function closed(server: Server, upgrades: Upgrades | undefined): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    upgrades?.close();
    server.closeAllConnections();
  });
}

async function serve(
  handler: HttpHandler,
  incoming: IncomingMessage,
  response: ServerResponse,
  bodyBudget: ByteBudget | undefined,
): Promise<void> {
  const disconnect = new AbortController();
  // Without a reason, each request would build an exception with a stack trace.
  response.on("close", () => disconnect.abort(responseClosed));
  const share = bodyBudget?.open();
  response.on("close", () => share?.free());
  const body = share === undefined ? Buffer.alloc(0) : await readBody(incoming, share);
  if (body === "no room") {
    const message = "too many large requests are in progress; try again in a moment";
    return send(statusResponse(failure(429, "TooManyRequests", message), 1000), response, disconnect.signal);
  }

  if (body === undefined) {
    const message = `Request entity too large: limit is ${maxBodyBytes}`;
    return send(statusResponse(failure(413, "RequestEntityTooLarge", message)), response, disconnect.signal);
  }

  const url = new URL(incoming.url ?? "/", "http://localhost");
  const result = await handler({
    method: incoming.method ?? "GET",
    path: url.pathname,
    query: Object.fromEntries(url.searchParams),
    headers: headersOf(incoming),
    body,
    signal: disconnect.signal,
  });
  await send(result, response, disconnect.signal);
}

function headersOf({ headers }: IncomingMessage): Record<string, string | undefined> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [name, Array.isArray(value) ? value.join(", ") : value]),
  );
}

/** Reads a body. Returns undefined if it exceeds the API's size limit. */
async function readBody(incoming: IncomingMessage, share: BodyShare): Promise<Buffer | "no room" | undefined> {
  const chunks: Buffer[] = [];
  let size = 0;
  // Keep the connection open, because a rejection has to be sent on it.
  for await (const chunk of incoming.iterator({ destroyOnReturn: false })) {
    const bytes = chunk as Buffer;
    size += bytes.length;
    if (size > maxBodyBytes) return undefined;
    if (!share.grow(bytes.length)) return "no room";

    chunks.push(bytes);
  }

  return Buffer.concat(chunks);
}

async function send(result: HttpResponse, response: ServerResponse, disconnect: AbortSignal): Promise<void> {
  const { code, headers, body } = result;
  for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
  if (typeof body === "string") {
    response.writeHead(code);
    response.end(body);
    return;
  }

  response.writeHead(code, { "transfer-encoding": "chunked" });
  response.flushHeaders();
  // A slow client applies backpressure to the source, and a client that disconnects ends it.
  for await (const piece of body) {
    if (disconnect.aborted) break;
    if (!response.write(piece)) await drained(response);
  }

  response.end();
}
