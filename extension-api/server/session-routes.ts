import { issuePortUrl, type PortUrlDeps } from "#agent-link/port-urls.ts";
import type { SessionRelay } from "#agent-link/session-relay.ts";
import { sessionsRoot, sessionsVersion } from "#api/sessions/api.ts";
import { routeUpgrades, takeOver } from "#process/route-upgrades.ts";
import { groups } from "../groups.ts";
import type { Api } from "./https-server.ts";
import type { AuthorizeSession } from "./session-permission.ts";

/**
 * The Session API. The API server has authorized `get` on `runs/session` before it passes a request on.
 *
 * @param authorize an additional check for each connection
 */
export function addSessionRoutes(api: Api, sessions: SessionRelay, authorize?: AuthorizeSession): void {
  routeUpgrades(api.server);
  api.addHook("preClose", async () => sessions.close());
  for (const [path, document] of Object.entries(groups.sessions.discovery)) api.get(path, () => document);
  api.get<{ Params: { namespace: string; name: string } }>(
    `${sessionsRoot}/${sessionsVersion}/namespaces/:namespace/runs/:name/session`,
    async ({ params, headers, caller }, reply) => {
      await authorize?.(caller, params);
      await sessions.relay({ ...params, headers, user: caller.user }, () => takeOver(reply.hijack().raw));
    },
  );
}

/** Issues the URLs of ports. The path is below `runs/session`, so the API server has checked the same permission. */
export function addPortUrlRoute(api: Api, deps: PortUrlDeps, authorize?: AuthorizeSession): void {
  api.get<{ Params: { namespace: string; name: string; port: string }; Querystring: { expiresInSeconds?: string } }>(
    `${sessionsRoot}/${sessionsVersion}/namespaces/:namespace/runs/:name/session/ports/:port`,
    async ({ params, query: { expiresInSeconds }, caller }, reply) => {
      await authorize?.(caller, params);
      reply.header("cache-control", "no-store");
      return issuePortUrl(deps, { ...params, expiresInSeconds, user: caller.user });
    },
  );
}
