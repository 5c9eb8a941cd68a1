import type { AgentLink } from "#agent-link/port.ts";
import { demandRef } from "#api/functions/demand.ts";
import { configMaps } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { KubeDeps } from "#kube/resource.ts";
import { FunctionRouter, metricsRef } from "#serving/functions/router.ts";

/** Starts the router of a local cluster, which the API server and the gateway share. */
export async function startLocalRouter(deps: KubeDeps & { readonly link: AgentLink }): Promise<FunctionRouter> {
  // On Kubernetes, the Helm chart creates these ConfigMaps.
  const api = deps.client.of(configMaps);
  for (const metadata of [demandRef(), metricsRef()])
    (await ignoreNotFound(api.get(metadata))) ?? (await api.create({ metadata }));
  const router = new FunctionRouter({ ...deps, replica: "local" });
  await router.start();
  return router;
}
