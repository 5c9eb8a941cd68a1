import { Type } from "@sinclair/typebox";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { appCookiePrefix, appHeaders } from "#api/functions/api.ts";
import { framingHeader } from "#api/functions/stream.ts";
import { callIdHeader } from "#api/gateway/api.ts";
import { Text } from "#api/schema/contract.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { announcedBytes } from "#process/byte-budget.ts";
import { addRoute } from "#process/routes.ts";
import type { AccessControl } from "#serving/access/access.ts";
import type { Random } from "#system/ports.ts";
import { confineHeaders } from "./confine-headers.ts";
import { ReadyFunction } from "./endpoints.ts";
import type { FunctionRouter, RoutedCall } from "./router.ts";

export interface FunctionRouteDeps {
  readonly access: AccessControl;
  readonly router: FunctionRouter;
  readonly random: Random;
}

/** Further restrictions on the headers that pass between a caller and a function. */
export interface HeaderPolicy {
  isWithheld(requestHeader: string): boolean;
  readonly responseHeaders: RoutedCall["responseHeaders"];
}

const CallHeaders = Type.Object({
  [callIdHeader]: Type.Optional(Text("An ID that identifies the call in logs.")),
  [framingHeader]: Type.Optional(
    Text(
      "`1` requests the response as length-prefixed frames, so that an error can be reported after streaming has begun.",
    ),
  ),
});
const handlerResponse = {
  description:
    "The handler's response: JSON, bytes, newline-delimited JSON (application/x-ndjson) or server-sent events.",
  mediaType: "*/*",
};

const functionOf = ({ params }: FastifyRequest) => {
  const { namespace, name } = params as { namespace: string; name: string };
  return { namespace, name };
};

/** Hop-by-hop and internal headers. The token must never reach user code. */
const withheld = new Set([
  "authorization",
  "proxy-authorization",
  "cookie",
  "sec-websocket-protocol",
  "connection",
  "keep-alive",
  "transfer-encoding",
  "te",
  "trailer",
  "upgrade",
  "host",
  "content-length",
  "expect",
  ...Object.values(appHeaders),
]);

/** Returns the cookies that web applications have set, under their original names. */
const appCookies = (header: string): string =>
  header
    .split(";")
    .map((cookie) => cookie.trim())
    .flatMap((cookie) => (cookie.startsWith(appCookiePrefix) ? [cookie.slice(appCookiePrefix.length)] : []))
    .join("; ");

/** Reads the body of a GET, HEAD or TRACE request, which Fastify ignores. */
async function readUnparsedBody({ raw, routeOptions: { bodyLimit } }: FastifyRequest): Promise<Buffer | null> {
  if (announcedBytes(raw.headers, bodyLimit) === 0) return null;

  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of raw.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > bodyLimit) break;

      chunks.push(chunk);
    }
  } catch (cause) {
    throw new StatusError(failure(400, "BadRequest", "the request body is incomplete"), undefined, { cause });
  }

  if (size <= bodyLimit) return Buffer.concat(chunks);

  // The client may not read the response until it has sent the rest.
  raw.resume();
  throw new StatusError(
    failure(413, "RequestEntityTooLarge", `the request body exceeds the limit of ${bodyLimit} bytes`),
  );
}

/** Adds the routes that call functions and list the ready functions. */
export function addFunctionRoutes(gateway: FastifyInstance, deps: FunctionRouteDeps): void {
  const root = "/v1/namespaces/:namespace/functions";
  addRoute(
    gateway,
    {
      method: "GET",
      url: root,
      operationId: "listFunctions",
      summary: "Lists the functions that can be called",
      responses: {
        200: {
          description: "The functions, sorted by name.",
          schema: Type.Object({ items: Type.Array(ReadyFunction) }),
        },
      },
    },
    async ({ requester, params: { namespace } }) => {
      await deps.access.demand(requester, "list", { namespace });
      return { items: deps.router.endpoints.list(namespace) };
    },
  );
  addCallRoutes(gateway, `${root}/:name`, deps);
}

/**
 * Adds `call` and `http` below a path that has the parameters `namespace` and `name`. The server must set
 * `request.requester`, and provide bodies as buffers.
 */
export function addCallRoutes(
  server: FastifyInstance,
  root: string,
  deps: FunctionRouteDeps,
  policy?: HeaderPolicy,
): void {
  const { access, router, random } = deps;
  // Runs before the body is read, so that a user without permission cannot hold a slot by sending the body slowly.
  const onRequest = (request: FastifyRequest) => access.demand(request.requester, "call", functionOf(request));

  async function pass(request: FastifyRequest, reply: FastifyReply, path: string): Promise<void> {
    const id = request.headers[callIdHeader] ?? random.uuid();
    const headers: Record<string, string | string[]> = { [callIdHeader]: id };
    for (const [key, value] of Object.entries(request.raw.headersDistinct)) {
      if (value !== undefined && !withheld.has(key) && !policy?.isWithheld(key)) headers[key] = value;
    }

    const { namespace, name } = functionOf(request);
    const { host, cookie } = request.headers;
    const prefix = `${root.replace(":namespace", namespace).replace(":name", name)}/http`;
    headers[appHeaders.prefix] = prefix;
    if (host) headers[appHeaders.host] = host;
    if (request.ip) headers[appHeaders.client] = request.ip;
    if (cookie?.includes(appCookiePrefix)) headers[appHeaders.cookie] = appCookies(cookie);

    const body = request.body instanceof Buffer ? request.body : await readUnparsedBody(request);
    const responseHeaders: RoutedCall["responseHeaders"] = (agentHeaders) => ({
      ...(policy?.responseHeaders(agentHeaders) ?? confineHeaders(agentHeaders, prefix)),
      [callIdHeader]: id,
    });
    return router.call({ namespace, name, method: request.method, path, headers, body, responseHeaders }, reply);
  }

  addRoute(
    server,
    {
      method: "POST",
      url: `${root}/call`,
      operationId: "callFunction",
      summary: "Calls a function",
      headers: CallHeaders,
      rawBody: { description: "The input for the handler. By default, the maximum size is 1 MiB." },
      responses: { 200: handlerResponse },
    },
    (request, reply) => pass(request, reply, "call"),
    { onRequest },
  );
  // Match by position, because a function or a namespace may also be named "http".
  const handlerPath = new RegExp(`^(?:/[^/?]*){${root.split("/").length}}/?(.*)$`, "s");
  // Fastify removes a trailing slash, so the root path of a handler does not match the wildcard.
  for (const [operationId, url] of Object.entries({
    requestFunction: `${root}/http`,
    requestFunctionPath: `${root}/http/*`,
  })) {
    addRoute(
      server,
      {
        method: "ALL",
        url,
        operationId,
        summary: "Sends an HTTP request to a function, with its method, path, headers and body",
        responses: { default: handlerResponse },
      },
      (request, reply) => pass(request, reply, `http/${handlerPath.exec(request.url)?.[1] ?? ""}`),
      { onRequest },
    );
  }
}
