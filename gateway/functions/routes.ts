import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { callIdHeader } from "#api/gateway-api.ts";
import type { Random } from "#kube/ports.ts";
import type { AccessControl } from "../access/access.ts";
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

interface Named {
  Params: { readonly namespace: string; readonly name: string; readonly "*"?: string };
}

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
]);

/** Adds the routes that call functions and list the ready functions. */
export function addFunctionRoutes(gateway: FastifyInstance, deps: FunctionRouteDeps): void {
  const root = "/v1/namespaces/:namespace/functions";
  gateway.get<Named>(root, async ({ requester, params: { namespace } }) => {
    await deps.access.demand(requester, "list", { namespace });
    return { items: deps.router.endpoints.list(namespace) };
  });
  addCallRoutes(gateway, `${root}/:name`, deps);
}

/**
 * Adds `call` and `http` below a path that has the parameters `namespace` and `name`. The server must set `request.requester`,
 * and provide bodies as buffers.
 */
export function addCallRoutes(
  server: FastifyInstance,
  root: string,
  deps: FunctionRouteDeps,
  policy?: HeaderPolicy,
): void {
  const { access, router, random } = deps;
  // Runs before the body is read, so that a user without permission cannot hold a slot by sending the body slowly.
  const onRequest = ({ requester, params: { namespace, name } }: FastifyRequest<Named>) =>
    access.demand(requester, "call", { namespace, name });

  function pass(request: FastifyRequest<Named>, reply: FastifyReply, path: string): Promise<void> {
    const id = request.headers[callIdHeader] ?? random.uuid();
    const headers: Record<string, string | string[]> = { [callIdHeader]: id };
    for (const [key, value] of Object.entries(request.raw.headersDistinct)) {
      if (value !== undefined && !withheld.has(key) && !policy?.isWithheld(key)) headers[key] = value;
    }
    const { namespace, name } = request.params;
    const body = request.body instanceof Buffer ? request.body : null;
    const responseHeaders: RoutedCall["responseHeaders"] = (given) => ({
      ...(policy?.responseHeaders(given) ?? given),
      [callIdHeader]: id,
    });
    return router.call({ namespace, name, method: request.method, path, headers, body, responseHeaders }, reply);
  }

  server.post<Named>(`${root}/call`, { onRequest }, (request, reply) => pass(request, reply, "call"));
  // Match by position, because a function or a namespace may also be named "http".
  const handlerPath = new RegExp(`^(?:/[^/?]*){${root.split("/").length}}/?(.*)$`, "s");
  // Fastify removes a trailing slash, so the root path of a handler does not match the wildcard.
  for (const path of [`${root}/http`, `${root}/http/*`]) {
    server.all<Named>(path, { onRequest }, (request, reply) =>
      pass(request, reply, `http/${handlerPath.exec(request.url)?.[1] ?? ""}`),
    );
  }
}
