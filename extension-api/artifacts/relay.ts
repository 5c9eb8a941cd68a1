import { getOver, type HttpResponse } from "#agent-link/http-over.ts";
import {
  type ArtifactAddress,
  agentArtifactsPath,
  artifactsAgentVersion,
  type Misdirected,
  misdirectedCode,
} from "#api/artifacts/download-api.ts";
import { describeStore, storeLocations } from "#api/artifacts/store-location.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { isDeleting } from "#api/meta.ts";
import { runtimes } from "#api/resources.ts";
import { agentVersionOf } from "#api/runtimes/agent-version.ts";
import { causes } from "#api/status/causes.ts";
import { readAll } from "#files/bytes.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { isNoAgent } from "#sdk/logs/await-agent.ts";
import { storeAccess, storeDescriptors } from "#stores/descriptors.ts";
import { askStoreAgent, rejectionOf, type StoreAgentDeps, withAgent } from "../store-agents.ts";

/** How long an agent has to start responding, in milliseconds. It may first read the pages of a large run. */
const responseTimeoutMs = 30_000;

export interface ArtifactRequest extends ArtifactAddress {
  /** The headers for the agent. */
  readonly headers: Readonly<Record<string, string>>;
  /** Closes the connection to the agent. */
  readonly signal: AbortSignal;
}

/**
 * Passes an authorized request of the Artifact API to an agent of the artifact's store, and returns its response.
 *
 * Only agents can read where an artifact is stored. If a namespace has several stores, the first agent that responds
 * either serves the artifact or reports its location.
 *
 * @throws StatusError
 */
export async function openArtifact(deps: StoreAgentDeps, request: ArtifactRequest): Promise<HttpResponse> {
  const { namespace, signal } = request;
  const failures = new Map<Runtime, StatusError>();
  let elsewhere: Misdirected | undefined;
  const mayHold = ({ spec: { artifactStore: store } }: Runtime) =>
    elsewhere === undefined ||
    (store?.driver === elsewhere.driver && storeDescriptors[store.driver].holds(store, elsewhere.location));

  const { items } = await deps.client.of(runtimes).list({ namespace, signal });
  for (const runtime of oneForEachStore(items)) {
    if (!mayHold(runtime)) continue;

    try {
      const response = await askAgentOf(deps, runtime, request);
      if ("body" in response) return response;

      elsewhere = response;
      // This is the right store, but another namespace or cluster owns the data.
      failures.set(runtime, new StatusError(failure(403, "Forbidden", response.message)));
    } catch (error) {
      if (!(error instanceof StatusError && error.code === 503)) throw error;

      failures.set(runtime, error);
    }
  }

  // Clients wait much longer for an agent that is starting than after any other error.
  const errors = [...failures].flatMap(([runtime, error]) => (mayHold(runtime) ? error : []));
  throw errors.find(isNoAgent) ?? errors[0] ?? noStore(namespace, elsewhere);
}

/**
 * Returns one Runtime for each store and its credentials. Runtimes with ready Pods come first, so that no Pod is started
 * only to report a location.
 */
function oneForEachStore(all: readonly Runtime[]): Runtime[] {
  const isIdle = ({ status }: Runtime) => Number(!status?.readyReplicas);
  const storing = all
    .filter((runtime) => runtime.spec.artifactStore !== undefined && !isDeleting(runtime))
    .sort((a, b) => isIdle(a) - isIdle(b));
  const byStore = Map.groupBy(storing, ({ spec }) => JSON.stringify(storeAccess(spec.artifactStore)?.args));
  return [...byStore.values()].flatMap((sameStore) => sameStore.slice(0, 1));
}

function askAgentOf(
  deps: StoreAgentDeps,
  { metadata, spec }: Runtime,
  { resource, namespace, name, artifact, headers, signal }: ArtifactRequest,
): Promise<HttpResponse | Misdirected> {
  const path = `${agentArtifactsPath}?${new URLSearchParams({ resource, name, artifact })}`;
  return askStoreAgent(
    deps,
    {
      namespace,
      runtime: metadata.name,
      store: describeStore(spec.artifactStore),
      accepts: (pod) => agentVersionOf(pod) >= artifactsAgentVersion,
      problem: `artifact "${artifact}" is temporarily unavailable`,
      signal,
    },
    (pod) =>
      withAgent(deps, pod, responseTimeoutMs, async (connection) => {
        const response = await getOver(connection, path, headers, signal);
        if (response.code === 200 || response.code === 206) return response;
        if (response.code !== misdirectedCode) throw await rejectionOf(response, pod);

        const { driver, location, message } = JSON.parse((await readAll(response.body)).toString()) as Misdirected;
        return { driver, location, message };
      }),
  );
}

function noStore(namespace: string, artifact: Misdirected | undefined): StatusError {
  const where =
    artifact && `${artifact.driver} ${storeLocations[artifact.driver].containerOf(artifact.location) ?? ""}`;
  const store = where === undefined ? "an artifact store" : `the artifact's store (${where.trim()})`;
  const message = `no Runtime in namespace ${namespace} uses ${store}; create a Runtime with the artifactStore that has the artifact (replicas: 0 is enough)`;
  return new StatusError(failure(409, "Conflict", message, causes({ ArtifactNotReadable: message })));
}
