import type { ExtensionApiAddOn } from "#extension-api/add-on.ts";
import { FunctionRouter } from "./router/router.ts";
import { withPastReplicas } from "./routes/past-replicas.ts";
import { functionApi } from "./routes/routes.ts";

export default {
  create(deps) {
    const router = new FunctionRouter(deps);
    return {
      routes(api, requestHeaders) {
        api.register(
          functionApi({
            ...deps,
            router,
            requesterOf: ({ caller: { user, ...identity } }) => ({ username: user, ...identity }),
            requestHeaders,
          }),
        );
      },
      extendRuns: (runs) => withPastReplicas(runs, deps),
      metrics: () => router.metrics.collect(),
      start: () => router.start(),
      close: () => router.close(),
    };
  },
} satisfies ExtensionApiAddOn;
