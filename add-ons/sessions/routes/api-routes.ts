import { issuePortUrl, type PortUrlDeps } from "#agent-link/port-urls.ts";
import type { WorkspaceAuthorizer } from "#agent-link/session-workspace.ts";
import { sessionsRoot, sessionsVersion } from "#api/sessions/api.ts";
import { groups } from "#extension-api/groups.ts";
import type { Api } from "#extension-api/server/https-server.ts";
import type { Caller } from "#extension-api/server/identity.ts";
import { routeUpgrades, takeOver } from "#process/route-upgrades.ts";
import type { AccessControl } from "#serving/access/access.ts";
import type { SessionRelay } from "./session-relay.ts";

/** The checks in addition to `get` on `runs/session`, which the API server has authorized. */
export interface SessionChecks {
  readonly access: Pick<AccessControl, "demand" | "demandWorkspace">;
}

/** Requires `create` on `runs/session`, as Kubernetes 1.35 does for `pods/exec`. Returns the caller for further checks. */
async function authorize(
  { user, ...identity }: Caller,
  { namespace, name }: { readonly namespace: string; readonly name: string },
  { access }: SessionChecks,
): Promise<WorkspaceAuthorizer & { user: string }> {
  const requester = { username: user, ...identity };
  await access.demand(requester, "connect to", { namespace, name });
  return { user, authorizeWorkspace: (workspace) => access.demandWorkspace(requester, workspace) };
}

/** The Session API. */
export function addSessionRoutes(api: Api, sessions: SessionRelay, checks: SessionChecks): void {
  routeUpgrades(api.server);
  api.addHook("preClose", async () => sessions.close());
  for (const [path, document] of Object.entries(groups.sessions.discovery)) api.get(path, () => document);
  api.get<{ Params: { namespace: string; name: string } }>(
    `${sessionsRoot}/${sessionsVersion}/namespaces/:namespace/runs/:name/session`,
    async ({ params, headers, caller }, reply) => {
      const authorized = await authorize(caller, params, checks);
      await sessions.relay({ ...params, headers, ...authorized }, () => takeOver(reply.hijack().raw));
    },
  );
}

/** Issues the URLs of ports. The path is below `runs/session`, so the API server has checked the same permission. */
export function addPortUrlRoute(api: Api, deps: PortUrlDeps, checks: SessionChecks): void {
  api.get<{ Params: { namespace: string; name: string; port: string }; Querystring: { expiresInSeconds?: string } }>(
    `${sessionsRoot}/${sessionsVersion}/namespaces/:namespace/runs/:name/session/ports/:port`,
    async ({ params, query: { expiresInSeconds }, caller }, reply) => {
      const authorized = await authorize(caller, params, checks);
      reply.header("cache-control", "no-store");
      return issuePortUrl(deps, { ...params, expiresInSeconds, ...authorized });
    },
  );
}
