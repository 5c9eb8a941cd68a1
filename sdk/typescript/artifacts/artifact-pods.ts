import { storeLocations } from "#api/artifacts/store-location.ts";
import { readerPath, resultsGroup } from "#api/batches/results-api.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { ArtifactStoreSpec } from "#api/kinds/runtime.ts";
import { annotations, labels } from "#api/labels.ts";
import { runtimes } from "#api/resources.ts";
import { podContainers } from "#api/runtimes/pod-layout.ts";
import { causes } from "#api/status/causes.ts";
import { findCondition } from "#api/status/conditions.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import { listAll } from "#kube/client.ts";
import type { Client } from "#kube/resource.ts";
import { failure, isForbidden, StatusError } from "#kube/transport.ts";
import { type AwaitAgentDeps, awaitAgent, isNoAgent } from "#sdk/logs/await-agent.ts";
import { storeDescriptors, storeOfPod } from "#stores/descriptors.ts";
import type { Clock } from "#system/ports.ts";
import { timestamp } from "#util/time.ts";

/** The Pods that can read an artifact, or the reason why none can. */
export type Readers =
  | {
      readonly pods: readonly string[];
      /** The Pods have a RuntimeClass. If it is a sandbox such as gVisor, port forwarding cannot reach them. */
      readonly mayBeSandboxed?: true;
    }
  | { readonly problem: string };

/** How long a reader Pod is requested for, in milliseconds. A longer download requests it again and resumes. */
const readerMs = 600_000;
const pollMs = 500;

/**
 * Returns the Pods whose agents can read an artifact's store: the Pods of the Runtime that stored it, and of every
 * other Runtime in the namespace with the same store. If there are none, it requests a reader Pod from a Runtime.
 *
 * Pods with a RuntimeClass are returned only if there are no others, and never with `skipSandboxed`.
 */
export async function findReaders(
  deps: AwaitAgentDeps & { readonly client: Client },
  namespace: string,
  ref: ArtifactRef,
  { signal, skipSandboxed = false }: { readonly signal?: AbortSignal | undefined; readonly skipSandboxed?: boolean },
): Promise<Readers> {
  const { client, clock } = deps;
  const runtimeList = await listAll(client.of(runtimes), { namespace, signal });
  const candidates = runtimeList.items
    .filter(({ spec }) => storeContains(spec.artifactStore, ref))
    .map(({ metadata }) => metadata.name);
  const [name] = candidates;
  if (name === undefined) {
    return {
      problem: `no Runtime in namespace ${namespace} uses the artifact's store (${storeOf(ref)}); create a Runtime with that artifactStore (replicas: 0 is enough)`,
    };
  }

  const selection = { namespace, labelSelector: `${labels.runtime} in (${candidates.join(",")}),!${labels.isolation}` };
  // During a rollout, some Pods still have the Runtime's previous store.
  const listReaders = async () => {
    const { items } = await listAll(client.of(pods), { ...selection, signal });
    return agentsAmong(items).filter((pod) => storeContains(storeOfPod(pod), ref));
  };

  const runningReaders = await listReaders();
  const namesOf = (podList: readonly Pod[]) => podList.map(({ metadata }) => metadata.name);
  if (runningReaders.some(isOrdinary)) return { pods: namesOf(runningReaders.filter(isOrdinary)) };
  if (runningReaders.length > 0 && !skipSandboxed) return { pods: namesOf(runningReaders), mayBeSandboxed: true };

  const none = `no Pod of Runtime ${candidates.join(" or ")} ${runningReaders.length > 0 ? "supports port forwarding" : "is ready"}`;
  const runtime = { namespace, name };
  if (!(await requestReader({ client, clock }, runtime, signal))) {
    return {
      problem: `${none}, and starting a temporary Pod for the download requires permission to get runtimes/reader in ${resultsGroup}, or to patch runtimes`,
    };
  }

  const problem = `${none}, and the temporary Pod for the download did not start; see kubectl describe pods -n ${namespace} -l ${labels.runtime}=${name}`;
  let requestedAt = clock.monotonic();
  // A watch would need another permission.
  async function poll(): Promise<Readers> {
    signal?.throwIfAborted();
    const started = (await listReaders()).filter(isOrdinary);
    if (started.length > 0) return { pods: namesOf(started) };

    // The request must not expire while the Pod waits for a node.
    if (clock.monotonic() - requestedAt > readerMs / 2) {
      requestedAt = clock.monotonic();
      await requestReader({ client, clock }, runtime, signal);
    }

    throw new StatusError(failure(503, "ServiceUnavailable", problem, causes({ NoAgent: runtime.name })), pollMs);
  }

  return awaitAgent(deps, poll, signal).catch((error: unknown) => {
    signal?.throwIfAborted();
    if (isNoAgent(error)) return { problem };
    throw error;
  });
}

/** Requests a temporary Pod. Returns false if the user has no permission for that. */
async function requestReader(
  { client, clock }: { readonly client: Client; readonly clock: Clock },
  runtime: { readonly namespace: string; readonly name: string },
  signal: AbortSignal | undefined,
): Promise<boolean> {
  try {
    const path = readerPath(runtime.namespace, runtime.name);
    await client.transport.request({ method: "GET", path, ...(signal && { signal }) });
    return true;
  } catch (error) {
    // The run-extension-api can be disabled or down, and the user's role may not allow this request.
    if (!(error instanceof StatusError)) throw error;
  }

  try {
    const readerAnnotations = { [annotations.readUntil]: timestamp(clock.now() + readerMs) };
    await client.of(runtimes).patch(runtime, { metadata: { annotations: readerAnnotations } });
    return true;
  } catch (error) {
    if (isForbidden(error)) return false;
    throw error;
  }
}

const isOrdinary = ({ spec }: Pod) => !spec.runtimeClassName;

/** Returns the Pods with a running agent, regardless of their other containers. Ready Pods come first. */
export function agentsAmong(podList: readonly Pod[]): Pod[] {
  const isReady = ({ status }: Pod) => findCondition(status?.conditions, "Ready")?.status === "True";
  const hasAgent = ({ status }: Pod) =>
    [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].some(
      ({ name, state }) => name === podContainers.agent && state?.running !== undefined,
    );
  const activePods = podList.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  return [...activePods.filter(isReady), ...activePods.filter((pod) => !isReady(pod) && hasAgent(pod))];
}

function storeContains(artifactStore: ArtifactStoreSpec | undefined, { driver, location }: ArtifactRef): boolean {
  return artifactStore?.driver === driver && storeDescriptors[driver].holds(artifactStore, location);
}

function storeOf({ driver, location }: ArtifactRef): string {
  const where = storeLocations[driver].containerOf(location);
  return where === undefined ? driver : `${driver} ${where}`;
}
