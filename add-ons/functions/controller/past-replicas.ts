/** Records finished replicas before they are deleted. See `api/functions/past-replicas.ts`. */

import { type PastReplica, pastReplicaOf, replicaPageName, replicasPerPage } from "#api/functions/past-replicas.ts";
import { isReplicaOf, replicaIndex, replicaSelector } from "#api/functions/replicas.ts";
import { type FunctionResource, maxReplicaPages, type ReplicaPage } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import { labels } from "#api/labels.ts";
import { functions } from "#api/resources.ts";
import { loadReplicaPage } from "#clients/past-replicas.ts";
import { deleteObject } from "#controllers/decision-log/deletions.ts";
import { type ControllerRevision, controllerRevisions } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { isAlreadyExists } from "#kube/transport.ts";
import type { EffectDeps } from "./effects.ts";
import { childMetadata } from "./replicas.ts";

/** Adds the replicas that have a log to the last page, or to a new page if the last page is full. */
export async function recordReplicas(deps: EffectDeps, owner: FunctionResource, runs: readonly Run[]): Promise<void> {
  const { client, informers } = deps;
  const finished = runs.flatMap((run) => pastReplicaOf(run) ?? []);
  if (finished.length === 0 || owner.status === undefined) return;

  const pages = owner.status.pastReplicas ?? [];
  const lastName = pages.at(-1)?.name;
  const last = lastName === undefined ? undefined : await loadReplicaPage(client, owner, lastName);
  // An interrupted pass may have recorded a replica without deleting it.
  const added = finished.filter(({ uid }) => !last?.replicas.some((recorded) => recorded.uid === uid));
  if (added.length === 0) return;

  const replaced = last !== undefined && last.replicas.length < replicasPerPage ? last : undefined;
  const page = await savePage(deps, owner, [...(replaced?.replicas ?? []), ...added]);
  const pastReplicas = [...(replaced ? pages.slice(0, -1) : pages), page].slice(-maxReplicaPages);
  const written = await client.of(functions).update({ ...owner, status: { ...owner.status, pastReplicas } }, "status");
  informers.functions.noteWrite(written, owner.metadata.resourceVersion);

  // Listing all pages is expensive, so the pages of interrupted passes are deleted only when a new page begins.
  for (const stored of replaced ? [replaced.stored] : await unlistedPages(deps, written)) {
    const reason = `Function ${owner.metadata.name} no longer lists this page of past replicas`;
    await ignoreNotFound(deleteObject(deps, controllerRevisions, stored, { reason }));
  }
}

async function savePage(
  { client }: EffectDeps,
  owner: FunctionResource,
  records: readonly PastReplica[],
): Promise<ReplicaPage> {
  const replicas = JSON.stringify(records);
  const name = replicaPageName(owner.metadata.uid, replicas);
  const metadata = childMetadata(owner, name, { [labels.excludeFromBackup]: "true" });
  try {
    await client.of(controllerRevisions).create({ metadata, revision: 0, data: { replicas } });
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
  }

  const indexes = records.map((record) => replicaIndex(record.name));
  return { name, minIndex: Math.min(...indexes), maxIndex: Math.max(...indexes) };
}

async function unlistedPages({ client }: EffectDeps, owner: FunctionResource): Promise<ControllerRevision[]> {
  const { namespace, name } = owner.metadata;
  const labelSelector = `${replicaSelector(name)},!${labels.functionRevision}`;
  const { items } = await client.of(controllerRevisions).list({ namespace, labelSelector });
  const listed = new Set(owner.status?.pastReplicas?.map((page) => page.name));
  return items.filter((stored) => isReplicaOf(stored, owner) && !listed.has(stored.metadata.name));
}
