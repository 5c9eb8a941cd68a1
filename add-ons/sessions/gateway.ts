import type { PortSite } from "#agent-link/port-urls.ts";
import type { GatewayAddOn, GatewayRoutes } from "#gateway/add-on.ts";
import { portServerFlagNames, portServerFlags } from "./ports/flags.ts";
import { addPortRoutes } from "./ports/routes.ts";
import { startPortServer } from "./ports/start.ts";
import { addSessionRoutes } from "./routes/gateway-routes.ts";
import { SessionRelay } from "./routes/session-relay.ts";

/** @param portSite undefined if port URLs are off */
export const sessionRoutes =
  (portSite: PortSite | undefined): GatewayRoutes =>
  (gateway, deps) => {
    const sessions = new SessionRelay(deps.client, deps.link);
    deps.shutdownSignal.addEventListener("abort", () => sessions.close());
    addSessionRoutes(gateway, { ...deps, sessions });
    addPortRoutes(gateway, { ...deps, portSite });
  };

export default {
  flagNames: portServerFlagNames,
  create(deps, flags) {
    const { portServer: settings } = portServerFlags(flags);
    let server: { close(): Promise<void> } | undefined;
    return {
      routes: sessionRoutes(settings?.site),
      async start() {
        server = settings && (await startPortServer(settings, deps, deps.shutdownSignal));
      },
      drain: () => server?.close(),
    };
  },
} satisfies GatewayAddOn;
