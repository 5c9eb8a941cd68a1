import type { ExtensionApiAddOn } from "#extension-api/add-on.ts";
import { withPastReplicas } from "#extension-api/functions/past-replicas.ts";
import { functionApi } from "#extension-api/functions/routes.ts";
import { FunctionRouter } from "#serving/functions/router.ts";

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
