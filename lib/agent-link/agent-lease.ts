/**
 * Publishes facts about an agent, such as its address for requests that are not tied to a Run, in a Lease that has the
 * Pod's name and is deleted with the Pod.
 */

import type { RunEndpoint } from "#api/kinds/run.ts";
import { annotations, labels } from "#api/labels.ts";
import { type Lease, leases } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client } from "#kube/resource.ts";
import { type Clock, type Logger, sleep } from "#system/ports.ts";
import type { AgentPod } from "./port.ts";

/** How often an agent checks its Lease, and how soon it tries again after a failure, in milliseconds. */
const checkMs = 60_000;
const retryMs = 5000;

interface LeaseDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A value that is stored as JSON in an annotation of the Lease. */
interface LeaseEntry {
  readonly annotation: string;
  readonly value: unknown;
  readonly labels?: Readonly<Record<string, string>>;
}

/**
 * Publishes an entry, and restores it if the Lease is deleted. Resolves when there is no entry, or the signal is
 * aborted.
 */
export async function keepPublished(
  { client, clock, logger }: LeaseDeps,
  pod: AgentPod,
  read: () => Promise<LeaseEntry | undefined>,
  signal?: AbortSignal,
): Promise<void> {
  while (!signal?.aborted) {
    let waitMs = checkMs;
    try {
      const entry = await read();
      if (entry === undefined) return;

      await publish(client, pod, entry);
    } catch (error) {
      logger.warn("could not publish the agent's address or confinement in the Pod's Lease; retrying", { error });
      waitMs = retryMs;
    }

    await sleep(clock, waitMs, signal);
  }
}

export const keepEndpointPublished = (
  deps: LeaseDeps,
  pod: AgentPod,
  value: RunEndpoint,
  signal?: AbortSignal,
): Promise<void> => keepPublished(deps, pod, async () => ({ annotation: annotations.endpoint, value }), signal);

export const publishEndpoint = (client: Client, pod: AgentPod, value: RunEndpoint): Promise<void> =>
  publish(client, pod, { annotation: annotations.endpoint, value });

/** One read of a Lease, and the write that follows it. */
interface LeaseUpdate {
  /** Undefined after the read, when it is too late to add an entry. */
  entries: LeaseEntry[] | undefined;
  done: Promise<void>;
}

/** The latest unfinished update of each client, by the UID of the Pod. */
const updates = new WeakMap<Client, Map<string, LeaseUpdate>>();

/**
 * Stores an entry, unless the Lease already has it. A new agent publishes several entries at almost the same time, and
 * separate writes would conflict. Updates therefore take turns, and the entries that are waiting share one write.
 */
export function publish(client: Client, pod: AgentPod, entry: LeaseEntry): Promise<void> {
  const byPod = updates.get(client) ?? new Map<string, LeaseUpdate>();
  const previous = byPod.get(pod.uid);
  if (previous?.entries !== undefined) {
    previous.entries.push(entry);
    return previous.done;
  }

  const entries = [entry];
  const update: LeaseUpdate = {
    entries,
    done: Promise.allSettled([previous?.done])
      .then(() => ignoreNotFound(client.of(leases).get(pod)))
      .finally(() => {
        update.entries = undefined;
      })
      .then((known) => write(client, pod, known, entries))
      .finally(() => byPod.get(pod.uid) === update && byPod.delete(pod.uid)),
  };
  updates.set(client, byPod.set(pod.uid, update));
  return update.done;
}

async function write(
  client: Client,
  { namespace, name, uid }: AgentPod,
  known: Lease | undefined,
  entries: readonly LeaseEntry[],
): Promise<void> {
  const published = Object.fromEntries(entries.map(({ annotation, value }) => [annotation, JSON.stringify(value)]));
  const ownAnnotations = known?.spec?.holderIdentity === uid ? known.metadata.annotations : undefined;
  if (Object.entries(published).every(([key, value]) => ownAnnotations?.[key] === value)) return;

  const ownLabels = Object.fromEntries(entries.flatMap((entry) => Object.entries(entry.labels ?? {})));
  const metadata = {
    ...known?.metadata,
    namespace,
    name,
    labels: { ...known?.metadata.labels, ...ownLabels, [labels.excludeFromBackup]: "true" },
    annotations: { ...ownAnnotations, ...published },
    ownerReferences: [{ apiVersion: "v1", kind: "Pod", name, uid }],
  };
  const lease = { metadata, spec: { holderIdentity: uid } };
  const api = client.of(leases);
  await (known === undefined ? api.create(lease) : api.update(lease));
}

/** @throws Error if the agent has not published its endpoint yet */
export async function publishedEndpoint(client: Client, { namespace, name, uid }: AgentPod): Promise<RunEndpoint> {
  const lease = await ignoreNotFound(client.of(leases).get({ namespace, name }));
  const endpointJson =
    lease?.spec?.holderIdentity === uid ? lease.metadata.annotations?.[annotations.endpoint] : undefined;
  if (endpointJson === undefined) throw new Error(`the agent of Pod ${name} has not published its address yet`);
  return JSON.parse(endpointJson) as RunEndpoint;
}
