import { portSiteFlagNames, portSiteFlags } from "#agent-link/port-flags.ts";
import { SessionRelay } from "#agent-link/session-relay.ts";
import type { ExtensionApiAddOn } from "#extension-api/add-on.ts";
import { addPortUrlRoute, addSessionRoutes } from "#extension-api/server/session-routes.ts";
import { single } from "#process/metrics.ts";
import { AccessControl } from "#serving/access/access.ts";

export default {
  flagNames: portSiteFlagNames,
  create({ client, clock, link }, flags) {
    const { portSite } = portSiteFlags("run-extension-api", flags);
    const sessions = new SessionRelay(client, link);
    return {
      routes(api) {
        const checks = { access: new AccessControl({ transport: client.transport, clock }) };
        addSessionRoutes(api, sessions, checks);
        addPortUrlRoute(api, { client, clock, portSite }, checks);
      },
      metrics: () => [
        single(
          "kruntimes_run_extension_api_session_connections",
          "gauge",
          "Number of open session connections.",
          sessions.connections,
        ),
      ],
    };
  },
} satisfies ExtensionApiAddOn;
