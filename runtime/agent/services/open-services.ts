import { keepEndpointPublished } from "#agent-link/agent-lease.ts";
import { callerKeys } from "#agent-link/caller-keys.ts";
import type { JobFiles } from "#api/batches/results-api.ts";
import type { RunEndpoint } from "#api/kinds/run.ts";
import { loadReplicaPage } from "#clients/past-replicas.ts";
import { artifactRoute } from "../artifacts/artifact-route.ts";
import { requireAvailableFiles } from "../artifacts/job-files.ts";
import type { AgentDeps } from "../deps.ts";
import type { AgentFlags } from "../flags.ts";
import { podKey } from "./pod-key.ts";
import { type ServicePortDeps, serveServices } from "./service-port.ts";

/** Opens the port for sessions, functions and stored data. Returns undefined if the flags allow no callers. */
export function openServices(
  { serviceAddress: address, installation, podIp: host, self, reservedPorts = [] }: AgentFlags,
  deps: ServicePortDeps & Pick<AgentDeps, "client" | "random">,
): Promise<RunEndpoint> | undefined {
  if (address === undefined) return undefined;

  const { namespace } = self;
  const requireFiles = (files: JobFiles) => requireAvailableFiles(deps, namespace, files);
  const readReplicaPage = async (uid: string, name: string) =>
    (await loadReplicaPage(deps.client, { metadata: { namespace, uid } }, name))?.text;
  const serveArtifact = deps.store && artifactRoute({ ...deps, store: deps.store, namespace });
  const portDeps = { ...deps, requireFiles, readReplicaPage, serveArtifact };
  if ("socket" in address)
    return serveServices(address, { ...portDeps, reservedPorts }).then(({ endpoint }) => endpoint);
  if (installation === undefined || host === undefined) return undefined;

  const { client, clock, random, logger } = deps;
  return podKey(clock, random).then(async (pair) => {
    const identify = callerKeys({ client, clock, installation });
    const { endpoint } = await serveServices({ ...address, host, pair, identify }, portDeps);
    if (deps.keeper === undefined && deps.store === undefined) return endpoint;

    const pod = { namespace, name: self.pod, uid: self.podUid };
    void keepEndpointPublished({ client, clock, logger }, pod, endpoint);
    return endpoint;
  });
}
