import { functionsRoot } from "#api/functions/api.ts";
import { demandRef } from "#api/functions/demand.ts";
import { configMaps } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { LocalAddOn } from "../local.ts";
import { functionRoutes } from "./gateway.ts";
import { FunctionRouter, metricsRef } from "./router/router.ts";
import { withPastReplicas } from "./routes/past-replicas.ts";
import { functionApi } from "./routes/routes.ts";

/** The API server and the gateway of a local cluster share one router. */
export default (async (deps, cleanup) => {
  const router = new FunctionRouter({ ...deps, replica: "local" });
  return {
    streamingApis: { [functionsRoot]: functionApi({ ...deps, router, requesterOf: () => deps.user }) },
    gatewayRoutes: functionRoutes(router),
    extendRuns: (runs) => withPastReplicas(runs, { ...deps, client: deps.clientWithArchive }),
    async start() {
      // On Kubernetes, the Helm chart creates these ConfigMaps.
      const api = deps.client.of(configMaps);
      for (const metadata of [demandRef(), metricsRef()])
        (await ignoreNotFound(api.get(metadata))) ?? (await api.create({ metadata }));

      await router.start();
      cleanup.defer(() => router.close());
    },
  };
}) satisfies LocalAddOn;
