import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { KubeObject } from "#api/meta.ts";
import { batches, functions, runs, sessionSnapshots, workflowRuns } from "#api/resources.ts";
import { isTerminal } from "#api/runs.ts";
import type { Clock, Logger } from "#kube/ports.ts";
import type { Client, ListOptions, ResourceType } from "#kube/resource.ts";
import { batchEntry } from "#stores/batch-results.ts";
import { runUidOf } from "#stores/location.ts";
import type { ArtifactStore } from "#stores/port.ts";
import { isSnapshotEntry } from "#stores/snapshots.ts";
import { isUploadEntry, uploadTarget } from "#stores/uploads.ts";

export interface SweepDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: ArtifactStore;
  readonly namespace: string;
}

/** The number of objects per API server response, which is kubectl's default. */
const pageSize = 500;

/**
 * Removes the artifacts of deleted Runs that no existing WorkflowRun and no unfinished Run references, the uploads that no Run
 * and no revision of a Function references, and the snapshots that no SessionSnapshot and no paused session references. A Batch
 * keeps its results, uploads and inputs for as long as it exists. The sweep considers
 * only artifacts whose owner marker names this cluster and namespace, and skips those stored in the last `minAgeMs`. Any read error
 * ends the sweep before anything is removed.
 *
 * @returns the UIDs of the Runs whose artifacts were removed
 */
export async function sweepArtifacts(deps: SweepDeps, minAgeMs: number, signal: AbortSignal): Promise<string[]> {
  const { clock, logger, store } = deps;
  const unclaimed = new Set<string>();
  // List the store first, so that any Run with stored artifacts already existed before the API server is queried.
  for await (const { runUid, modifiedAt } of store.list()) {
    if (clock.now() - modifiedAt >= minAgeMs) unclaimed.add(runUid);
  }
  if (unclaimed.size > 0) await keepReferenced(deps, unclaimed, signal);
  if (unclaimed.size > 0) await keepForBatches(deps, unclaimed, signal);
  if ([...unclaimed].some(isUploadEntry)) await keepUploads(deps, unclaimed, minAgeMs, signal);
  const removed: string[] = [];
  for (const runUid of unclaimed) {
    signal.throwIfAborted();
    try {
      await store.delete(runUid);
      removed.push(runUid);
    } catch (error) {
      logger.warn("could not remove unreferenced artifacts; retrying in the next sweep", { runUid, error });
    }
  }
  return removed;
}

/**
 * Removes from `unclaimed` every Run that exists or whose artifacts are referenced.
 *
 * References can move during the scan, from a WorkflowRun to the Run that consumes them, or from a Run to the WorkflowRun that
 * records its result. They are written to the new holder before the old holder is deleted. So a reference that was in no
 * WorkflowRun before the Runs were listed, and in no listed Run, is either in a WorkflowRun afterwards or does not exist.
 */
async function keepReferenced({ client, namespace, store }: SweepDeps, unclaimed: Set<string>, signal: AbortSignal) {
  const keep = (refs: Iterable<Pick<ArtifactRef, "location">>) => {
    for (const ref of refs) unclaimed.delete(runUidOf(ref) ?? "");
  };
  const options = { namespace, signal };
  const keepRecorded = async () => {
    if (unclaimed.size === 0) return;
    for await (const { status } of pages(client, workflowRuns, options)) {
      for (const job of Object.values(status?.jobs ?? {})) keep(Object.values(job.artifacts ?? {}));
    }
  };
  await keepRecorded();
  for await (const { metadata, spec, status } of pages(client, runs, options)) {
    unclaimed.delete(metadata.uid);
    if (spec.source?.upload !== undefined) unclaimed.delete(uploadTarget(store, spec.source.upload.digest).runUid);
    if (!isTerminal(status?.phase)) keep((spec.artifactInputs ?? []).map(({ ref }) => ref));
    if (status?.snapshot !== undefined) keep([status.snapshot]);
  }
  await keepRecorded();
  if (![...unclaimed].some(isSnapshotEntry)) return;
  for await (const { spec } of pages(client, sessionSnapshots, options)) keep([spec.ref]);
}

/** A Batch that has ended can be retried, so it still needs its inputs. */
async function keepForBatches({ client, namespace, store }: SweepDeps, unclaimed: Set<string>, signal: AbortSignal) {
  for await (const { metadata, spec } of pages(client, batches, { namespace, signal })) {
    unclaimed.delete(batchEntry(metadata.uid));
    for (const { ref } of spec.artifactInputs ?? []) unclaimed.delete(runUidOf(ref) ?? "");
    for (const upload of [spec.source?.upload, spec.items?.upload]) {
      if (upload !== undefined) unclaimed.delete(uploadTarget(store, upload.digest).runUid);
    }
  }
}

/** Removes from `unclaimed` the uploads that Functions refer to, and the uploads that a client has reused during the scan. */
async function keepUploads(deps: SweepDeps, unclaimed: Set<string>, minAgeMs: number, signal: AbortSignal) {
  const { client, clock, namespace, store } = deps;
  for await (const { spec, status } of pages(client, functions, { namespace, signal })) {
    const digests = [
      spec.template.spec.source?.upload?.digest,
      ...(status?.revisions ?? []).map(({ upload }) => upload),
    ];
    for (const digest of digests) if (digest !== undefined) unclaimed.delete(uploadTarget(store, digest).runUid);
  }
  for await (const { runUid, modifiedAt } of store.list()) {
    if (isUploadEntry(runUid) && clock.now() - modifiedAt < minAgeMs) unclaimed.delete(runUid);
  }
}

/** Yields all objects from one consistent snapshot. */
export async function* pages<T extends KubeObject>(
  client: Client,
  resource: ResourceType<T>,
  options: ListOptions,
): AsyncGenerator<T> {
  let next: string | undefined;
  do {
    const { items, metadata } = await client.of(resource).list({ ...options, limit: pageSize, continue: next });
    yield* items;
    next = metadata.continue;
  } while (next !== undefined && next !== "");
}
