import type { GatewayAddOn } from "#gateway/add-on.ts";
import type { HttpServer } from "#process/http-server.ts";
import { e2bFlagNames, e2bFlags } from "./routes/flags.ts";
import { startE2bServer } from "./routes/start.ts";

export default {
  flagNames: e2bFlagNames,
  create({ installation: _installation, replica: _replica, shutdownSignal, ...deps }, flags) {
    const { e2b: settings } = e2bFlags(flags);
    let server: HttpServer | undefined;
    return {
      async start() {
        server = settings && (await startE2bServer(settings, deps, shutdownSignal));
      },
      drain: () => server?.close(),
    };
  },
} satisfies GatewayAddOn;
