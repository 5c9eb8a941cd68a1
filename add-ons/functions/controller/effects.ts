import { acceptsCalls, isReplicaOf } from "#api/functions/replicas.ts";
import type { FunctionResource, FunctionRevision } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import { functionFinalizer } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { replicaName } from "#api/names.ts";
import { functions, runs } from "#api/resources.ts";
import { type DeletionDeps, deleteObject } from "#controllers/decision-log/deletions.ts";
import { objectFields } from "#controllers/decision-log/fields.ts";
import type { Informers } from "#controllers/informers.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { isAlreadyExists, StatusError } from "#kube/transport.ts";
import type { Rejection } from "./observed-state.ts";
import { buildReplica } from "./replicas.ts";
import { loadRevision } from "./revisions.ts";

export interface EffectDeps extends DeletionDeps {
  readonly informers: Pick<Informers, "runs" | "functions">;
}

/** Creates a replica. Returns a rejection if repeating the request would not help. */
export async function createReplica(
  { client, informers, logger }: EffectDeps,
  owner: FunctionResource,
  revision: FunctionRevision,
  index: number,
): Promise<Rejection | undefined> {
  const name = replicaName(owner.metadata, index);
  const rejected = (message: string): Rejection => ({ hash: revision.hash, run: name, message });
  const template = await loadRevision(client, owner, revision);
  if (template === undefined) return rejected(`ControllerRevision ${revision.name} was deleted or replaced`);

  try {
    const created = await client.of(runs).create(buildReplica(owner, template, revision, index));
    informers.runs.noteWrite(created);
    const reason = `Function ${owner.metadata.name} needs a replica of revision ${revision.number}`;
    logger.info("created a replica", { ...objectFields(runs.kind, created), reason });
  } catch (error) {
    if (error instanceof StatusError && [400, 403, 413, 422].includes(error.code)) {
      return rejected(error.message);
    }

    if (!isAlreadyExists(error)) throw error;

    const existing = await client.of(runs).get({ namespace: owner.metadata.namespace, name });
    if (!isReplicaOf(existing, owner)) return rejected(`another Run is already named ${name}`);

    informers.runs.noteWrite(existing);
  }

  return undefined;
}

/**
 * Restores a replica that has left the cache but still exists. The cache drops a new Run that its watch does not
 * report, so the replica would be replaced again and again while the watch is stalled.
 */
export async function confirmDeleted({ client, informers }: EffectDeps, { metadata }: KubeObject): Promise<void> {
  const existing = await ignoreNotFound(client.of(runs).get(metadata));
  if (existing?.metadata.uid === metadata.uid) informers.runs.noteWrite(existing);
}

/**
 * Drains a ready replica, and cancels any other. The resourceVersion prevents cancelling a replica that has just become
 * ready.
 */
export async function retireReplica(
  { client, informers, logger }: EffectDeps,
  run: Run,
  message: string,
): Promise<void> {
  const { uid, resourceVersion } = run.metadata;
  const termination = { mode: acceptsCalls(run) ? "Drain" : "Immediate", message };
  const patch = { metadata: { uid, resourceVersion }, spec: { termination } };
  const written = await ignoreNotFound(client.of(runs).patch(run.metadata, patch));
  if (written === undefined) return informers.runs.noteDelete(run);

  informers.runs.noteWrite(written, resourceVersion);
  logger.info("retired a replica", { ...objectFields(runs.kind, run), reason: message });
}

export async function deleteReplica(deps: EffectDeps, run: Run): Promise<void> {
  await ignoreNotFound(deleteObject(deps, runs, run, { reason: "the replica has finished" }));
  deps.informers.runs.noteDelete(run);
}

/** Adds or removes the finalizer that keeps a deleted Function until its replicas have finished their calls. */
export async function setFinalizer(
  { client, informers }: EffectDeps,
  { metadata }: Pick<FunctionResource, "metadata">,
  isWanted: boolean,
): Promise<void> {
  const { uid, resourceVersion } = metadata;
  const others = (metadata.finalizers ?? []).filter((finalizer) => finalizer !== functionFinalizer);
  const finalizers = isWanted ? [...others, functionFinalizer] : others;
  const patch = { metadata: { uid, resourceVersion, finalizers } };
  const written = await ignoreNotFound(client.of(functions).patch(metadata, patch));
  if (written === undefined || finalizers.length === 0) informers.functions.noteDelete({ metadata });
  else informers.functions.noteWrite(written, resourceVersion);
}
