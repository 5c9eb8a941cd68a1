import { portSiteFlagNames, portSiteFlags } from "#agent-link/port-flags.ts";
import type { ExtensionApiAddOn } from "#extension-api/add-on.ts";
import { single } from "#process/metrics.ts";
import { AccessControl } from "#serving/access/access.ts";
import { addPortUrlRoute, addSessionRoutes } from "./routes/api-routes.ts";
import { SessionRelay } from "./routes/session-relay.ts";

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
