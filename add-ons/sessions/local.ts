import { createHmac } from "node:crypto";
import { issuePortUrl } from "#agent-link/port-urls.ts";
import { anyWorkspace } from "#agent-link/session-workspace.ts";
import { sessionsRoot, sessionsVersion } from "#api/sessions/api.ts";
import { groups } from "#extension-api/groups.ts";
import type { LocalAddOn } from "../local.ts";
import { sessionRoutes } from "./gateway.ts";
import { servePorts } from "./ports/server.ts";
import { sessionUpgrades } from "./routes/local-upgrades.ts";
import { SessionRelay } from "./routes/session-relay.ts";

const portUrlPath = new RegExp(
  `^${sessionsRoot}/${sessionsVersion}/namespaces/([a-z0-9-]+)/runs/([a-z0-9.-]+)/session/ports/([^/]+)$`,
);

/**
 * The ports of sessions are served on subdomains of `localhost`. Browsers treat those origins as secure without a
 * certificate, and the traffic never leaves this machine.
 */
export default (async ({ client, clock, logger, link, token, user, authorized }, cleanup) => {
  const key = createHmac("sha256", token).update("port URLs").digest();
  const site = (port: number) => ({ base: new URL(`http://localhost:${port}`), key });
  const portServer = await servePorts({ client, clock, logger, link, site, host: "127.0.0.1", port: 0 });
  cleanup.defer(() => portServer.close());

  return {
    apis: {
      [sessionsRoot]: {
        method: "GET",
        discovery: groups.sessions.discovery,
        path: portUrlPath,
        handle: (run, { query }, [port]) =>
          issuePortUrl(
            { client, clock, portSite: portServer.site },
            { ...run, port, expiresInSeconds: query?.expiresInSeconds, user: user.username, ...anyWorkspace },
          ),
      },
    },
    upgrades: sessionUpgrades(new SessionRelay(client, link), authorized),
    gatewayRoutes: sessionRoutes(portServer.site),
    ports: [portServer.port],
  };
}) satisfies LocalAddOn;
