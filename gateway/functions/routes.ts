import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { callIdHeader } from "#api/gateway-api.ts";
import type { Random } from "#kube/ports.ts";
import { failure, StatusError } from "#kube/transport.ts";
import type { AccessControl } from "../access/access.ts";
import type { AgentPools } from "./agent-pools.ts";
import type { FunctionEndpoints } from "./endpoints.ts";
import { passAnswer } from "./pass-answer.ts";

export interface FunctionRouteDeps {
  readonly access: AccessControl;
  readonly functionEndpoints: FunctionEndpoints;
  readonly agents: AgentPools;
  readonly random: Random;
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
  const { access, functionEndpoints } = deps;
  const root = "/v1/namespaces/:namespace/functions";

  gateway.get<Named>(root, async ({ requester, params: { namespace } }) => {
    await access.demand(requester, "list", { namespace });
    return { items: functionEndpoints.list(namespace) };
  });
  // Runs before the body is read, so that a user without permission cannot hold a slot by sending the body slowly.
  const onRequest = ({ requester, params: { namespace, name } }: FastifyRequest<Named>) =>
    access.demand(requester, "call", { namespace, name });
  gateway.post<Named>(`${root}/:name/call`, { onRequest }, (request, reply) => pass(deps, request, reply, "call"));
  // The router removes a trailing slash, so the root path of a handler does not match the wildcard.
  for (const path of [`${root}/:name/http`, `${root}/:name/http/*`]) {
    gateway.all<Named>(path, { onRequest }, (request, reply) => {
      // Match by position, because a function or a namespace may also be named "http".
      return pass(deps, request, reply, `http/${/^(?:\/[^/?]*){6}\/?(.*)$/s.exec(request.url)?.[1] ?? ""}`);
    });
  }
}

/** Forwards a request to the agent that hosts the function, and relays its response. */
async function pass(
  { functionEndpoints, agents, random }: FunctionRouteDeps,
  request: FastifyRequest<Named>,
  reply: FastifyReply,
  path: string,
): Promise<void> {
  const { namespace, name } = request.params;
  const endpoint = await functionEndpoints.find(namespace, name);
  const id = request.headers[callIdHeader] ?? random.uuid();
  const headers: Record<string, string | string[]> = { [callIdHeader]: id };
  for (const [key, value] of Object.entries(request.raw.headersDistinct)) {
    if (value !== undefined && !withheld.has(key)) headers[key] = value;
  }
  const body = request.body instanceof Buffer ? request.body : null;
  const asked = { method: request.method, path: `/runs/${endpoint.runUid}/${path}`, headers, body };
  const begun = Promise.withResolvers<void>();
  agents.send(endpoint, asked, passAnswer(reply, id, begun));
  await begun.promise.catch((error: unknown) => {
    const message = `the Pod of function ${name} did not respond; the call may or may not have started`;
    // No Retry-After: it would invite HTTP libraries to repeat a call that may have started.
    throw new StatusError(failure(503, "ServiceUnavailable", message), undefined, { cause: error });
  });
}
