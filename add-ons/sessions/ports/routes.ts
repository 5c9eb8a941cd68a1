import type { FastifyInstance } from "fastify";
import { issuePortUrl, type PortUrlDeps } from "#agent-link/port-urls.ts";
import { PortUrl, PortUrlQuery } from "#api/gateway/ports.ts";
import { addRoute } from "#process/routes.ts";
import type { AccessControl } from "#serving/access/access.ts";

/** Adds the route that issues port URLs. It requires the same permissions as connecting to the session. */
export function addPortRoutes(gateway: FastifyInstance, deps: PortUrlDeps & { readonly access: AccessControl }): void {
  addRoute(
    gateway,
    {
      method: "GET",
      url: "/v1/namespaces/:namespace/sessions/:name/ports/:port",
      operationId: "getPortUrl",
      summary: "Returns a URL for a server inside a session",
      query: PortUrlQuery,
      responses: { 200: { description: "The URL and its token.", schema: PortUrl } },
    },
    async ({ requester: user, params: { namespace, name, port }, query: { expiresInSeconds } }, reply) => {
      await deps.access.demandSession(user, { namespace, name });

      reply.header("cache-control", "no-store");
      return issuePortUrl(deps, {
        namespace,
        name,
        port,
        expiresInSeconds,
        user: user.username,
        authorizeWorkspace: (workspace) => deps.access.demandWorkspace(user, workspace),
      });
    },
  );
}
