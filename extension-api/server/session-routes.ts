import { issuePortUrl, type PortUrlDeps } from "#agent-link/port-urls.ts";
import type { SessionRelay } from "#agent-link/session-relay.ts";
import type { WorkspaceAuthorizer } from "#agent-link/session-workspace.ts";
import { sessionsRoot, sessionsVersion } from "#api/sessions/api.ts";
import { routeUpgrades, takeOver } from "#process/route-upgrades.ts";
import type { AccessControl } from "#serving/access/access.ts";
import { groups } from "../groups.ts";
import type { Api } from "./https-server.ts";
import type { Caller } from "./identity.ts";
import type { AuthorizeSession } from "./session-permission.ts";

/** The checks in addition to `get` on `runs/session`, which the API server has authorized. */
export interface SessionChecks {
  readonly access: Pick<AccessControl, "demandWorkspace">;
  /** A check for each connection. */
  readonly authorize?: AuthorizeSession | undefined;
}

const asCaller = (
  { user, ...identity }: Caller,
  { access }: SessionChecks,
): WorkspaceAuthorizer & { user: string } => ({
  user,
  authorizeWorkspace: (workspace) => access.demandWorkspace({ username: user, ...identity }, workspace),
});

/** The Session API. */
export function addSessionRoutes(api: Api, sessions: SessionRelay, checks: SessionChecks): void {
  routeUpgrades(api.server);
  api.addHook("preClose", async () => sessions.close());
  for (const [path, document] of Object.entries(groups.sessions.discovery)) api.get(path, () => document);
  api.get<{ Params: { namespace: string; name: string } }>(
    `${sessionsRoot}/${sessionsVersion}/namespaces/:namespace/runs/:name/session`,
    async ({ params, headers, caller }, reply) => {
      await checks.authorize?.(caller, params);
      await sessions.relay({ ...params, headers, ...asCaller(caller, checks) }, () => takeOver(reply.hijack().raw));
    },
  );
}

/** Issues the URLs of ports. The path is below `runs/session`, so the API server has checked the same permission. */
export function addPortUrlRoute(api: Api, deps: PortUrlDeps, checks: SessionChecks): void {
  api.get<{ Params: { namespace: string; name: string; port: string }; Querystring: { expiresInSeconds?: string } }>(
    `${sessionsRoot}/${sessionsVersion}/namespaces/:namespace/runs/:name/session/ports/:port`,
    async ({ params, query: { expiresInSeconds }, caller }, reply) => {
      await checks.authorize?.(caller, params);
      reply.header("cache-control", "no-store");
      return issuePortUrl(deps, { ...params, expiresInSeconds, ...asCaller(caller, checks) });
    },
  );
}
