/** Loads the records of the replicas that a Function has deleted. See `api/functions/past-replicas.ts`. */

import { type PastReplica, replicaPageName } from "#api/functions/past-replicas.ts";
import type { FunctionResource, ReplicaPage } from "#api/kinds/function.ts";
import { functions } from "#api/resources.ts";
import { type ControllerRevision, controllerRevisions } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client } from "#kube/resource.ts";
import { jsonEqual } from "#util/json.ts";

/** Returns a page with its records, or undefined if the page was deleted or replaced. */
export async function loadReplicaPage(
  client: Client,
  { metadata: { namespace, uid } }: { readonly metadata: Pick<FunctionResource["metadata"], "namespace" | "uid"> },
  name: string,
  signal?: AbortSignal,
): Promise<
  { readonly stored: ControllerRevision; readonly text: string; readonly replicas: PastReplica[] } | undefined
> {
  const stored = await ignoreNotFound(client.of(controllerRevisions).get({ namespace, name }, signal));
  const text = stored?.data?.replicas;
  if (stored === undefined || typeof text !== "string" || replicaPageName(uid, text) !== name) return undefined;
  return { stored, text, replicas: JSON.parse(text) };
}

interface LoadOptions {
  readonly signal?: AbortSignal | undefined;
  /** Selects the pages to load. Default: all. */
  readonly only?: (page: ReplicaPage) => boolean;
  /** Returns the records of a page. Default: reads its ControllerRevision. */
  readonly readPage?: (name: string) => Promise<PastReplica[] | undefined>;
}

/** Returns the records, in the order in which the replicas were deleted. */
export async function loadPastReplicas(
  client: Client,
  owner: FunctionResource,
  options: LoadOptions = {},
): Promise<PastReplica[]> {
  const { signal, only = () => true } = options;
  const readPage = options.readPage ?? (async (name) => (await loadReplicaPage(client, owner, name, signal))?.replicas);
  const replicas: PastReplica[] = [];
  for (const { name } of owner.status?.pastReplicas?.filter(only) ?? []) {
    const page = await readPage(name);
    replicas.push(...(page ?? []));
    if (page !== undefined) continue;

    // The controller replaces the last page to add a record, so a missing page does not prove that its records are lost.
    const current = await reread(client, owner, signal);
    if (current !== undefined && !jsonEqual(current.status?.pastReplicas, owner.status?.pastReplicas))
      return loadPastReplicas(client, current, options);
  }

  return replicas;
}

/** Agents have permission to list Functions, but not to get them. */
async function reread(
  client: Client,
  { metadata: { namespace, name, uid } }: FunctionResource,
  signal: AbortSignal | undefined,
): Promise<FunctionResource | undefined> {
  const fieldSelector = `metadata.name=${name}`;
  const { items } = await client.of(functions).list({ namespace, fieldSelector, ...(signal && { signal }) });
  return items.find(({ metadata }) => metadata.uid === uid);
}
