/** Stores the templates of a Function's revisions in ControllerRevisions. */

import { isReplicaOf, replicaSelector } from "#api/functions/replicas.ts";
import type { FunctionResource, FunctionRevision, FunctionStatus, FunctionTemplate } from "#api/kinds/function.ts";
import { labels } from "#api/labels.ts";
import { type DeletionDeps, deleteObject } from "#controllers/decision-log/deletions.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client } from "#kube/resource.ts";
import { isAlreadyExists } from "#kube/transport.ts";
import { sha256 } from "#util/hash.ts";
import { stableJson } from "#util/json.ts";
import { childMetadata } from "./replicas.ts";

/** A template can be large, and most passes are caused by replicas, so each cached template is hashed only once. */
const hashes = new WeakMap<object, string>();

/** The hash is long enough to prove that a ControllerRevision contains the template that admission reviewed. */
export function templateHash(template: object): string {
  const hash = hashes.get(template) ?? sha256(stableJson(template)).slice(0, 20);
  hashes.set(template, hash);
  return hash;
}

/** Stores the template in the spec as the given revision. */
export async function saveRevision(client: Client, owner: FunctionResource, revision: FunctionRevision): Promise<void> {
  const metadata = childMetadata(owner, revision.name, {
    [labels.functionRevision]: revision.hash,
    [labels.excludeFromBackup]: "true",
  });
  try {
    await client.of(controllerRevisions).create({ metadata, revision: revision.number, data: owner.spec.template });
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;
  }
}

/** Returns the template of a revision, or undefined if its ControllerRevision was deleted or replaced. */
export async function loadRevision(
  client: Client,
  { metadata, spec }: FunctionResource,
  { name, hash }: FunctionRevision,
): Promise<FunctionTemplate | undefined> {
  if (templateHash(spec.template) === hash) return spec.template;

  const stored = await ignoreNotFound(client.of(controllerRevisions).get({ namespace: metadata.namespace, name }));
  return stored?.data !== undefined && templateHash(stored.data) === hash
    ? (stored.data as FunctionTemplate)
    : undefined;
}

/**
 * Deletes the ControllerRevisions that the status does not list, including any that an interrupted pass left behind.
 */
export async function pruneRevisions(
  deps: DeletionDeps,
  owner: FunctionResource,
  status: FunctionStatus,
): Promise<void> {
  const revisions = deps.client.of(controllerRevisions);
  const { namespace, name } = owner.metadata;
  // The pages of past replicas belong to no revision.
  const labelSelector = `${replicaSelector(name)},${labels.functionRevision}`;
  const { items } = await revisions.list({ namespace, labelSelector });
  for (const stored of items) {
    const isListed = status.revisions?.some((revision) => revision.name === stored.metadata.name);
    if (isListed || !isReplicaOf(stored, owner) || stored.revision > (status.revision ?? 0)) continue;

    const reason = `Function ${name} no longer keeps revision ${stored.revision}`;
    await ignoreNotFound(deleteObject(deps, controllerRevisions, stored, { reason }));
  }
}
