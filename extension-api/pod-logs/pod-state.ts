import { podContainers } from "#api/runtimes/pod-layout.ts";
import { type Pod, pods } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { isNotFound } from "#kube/transport.ts";
import type { PodId } from "../logs/ports.ts";
import { storedError } from "./source.ts";

/** The Pod state that is needed to read its log. */
export interface PodState {
  readonly uid: string;
  /** The restart count of the agent's container. If it is above 0, the previous instance's log is also available. */
  readonly restarts: number;
}

/**
 * @returns undefined if the Pod was deleted or replaced by another Pod with the same name
 * @throws LogUnavailableError
 */
export async function podState(client: Client, pod: PodId, signal: AbortSignal): Promise<PodState | undefined> {
  try {
    const { name, namespace } = pod;
    const found = await client.of(pods).get({ name, namespace }, signal);
    const { uid } = found.metadata;
    if (uid === undefined || (pod.uid !== undefined && pod.uid !== uid)) return undefined;
    return { uid, restarts: restarts(found) };
  } catch (error) {
    if (isNotFound(error)) return undefined;
    throw storedError(error, pod.name);
  }
}

function restarts({ status }: Pod): number {
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return containers.find(({ name }) => name === podContainers.agent)?.restartCount ?? 0;
}
