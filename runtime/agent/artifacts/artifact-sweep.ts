import { maxReviewedEntries, type ReferenceReview, referenceReviewsPath } from "#api/archive/references.ts";
import { callerOf } from "#api/artifacts/expiry.ts";
import type { StoredReferences } from "#api/artifacts/stored-references.ts";
import { type KindRecord, kindRecords } from "#api/kind-records.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { isRestored } from "#api/kubernetes/restored.ts";
import type { KubeObject } from "#api/meta.ts";
import { snapshotName } from "#api/names.ts";
import { workflowRuns } from "#api/resources.ts";
import { snapshotSources } from "#api/sources/references.ts";
import { loadJobDetails } from "#clients/job-details.ts";
import { loadPastReplicas } from "#clients/past-replicas.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { createSummaryClient } from "#kube/client.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client, ListOptions, ResourceType } from "#kube/resource.ts";
import { isForbidden, isNotFound } from "#kube/transport.ts";
import { isSourceEntry, runUidOf } from "#stores/location.ts";
import type { ArtifactStore, CacheStore, StoredRun } from "#stores/port.ts";
import { isUploadEntry, uploadTargets } from "#stores/uploads.ts";
import type { Clock, Logger } from "#system/ports.ts";
import { parseTime } from "#util/time.ts";

export interface SweepDeps {
  readonly client: Client;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: ArtifactStore;
  readonly namespace: string;
  /** Whether the archive was enabled when the Pod was created. A missing API is then an outage or an upgrade. */
  readonly hasArchive?: boolean | undefined;
}

/** The number of objects per API server response, which is kubectl's default. */
const pageSize = 500;

/** The number of entries that one scan of the cluster decides. It bounds the memory of a sweep. */
export const entriesPerScan = 100_000;

/** A run that has no snapshot after a day is stuck, and must not keep every later source of its namespace. */
const maxStartingMs = 86_400_000;

const { runs, workflowruns, persistentworkspaces, ...otherKinds } = kindRecords;

/**
 * References can move during the scan, from a WorkflowRun to the Run that consumes them, or from a Run to the
 * WorkflowRun that records its result. They are written to the new holder before the old holder is deleted. So a
 * reference that was in no WorkflowRun before the Runs were listed, and in no listed Run, is either in a WorkflowRun
 * afterwards or does not exist. Functions also follow the Runs, because a replica is recorded before it is deleted.
 */
export const scanOrder: readonly KindRecord[] = [workflowruns, runs, workflowruns, ...Object.values(otherKinds)];

/** Lets the other parts of a sweep observe the entries, so that the store is listed only once. */
interface SharedListing {
  readonly listing?: AsyncIterable<StoredRun>;
  readonly onRemoved?: (entry: StoredRun) => void;
}

/**
 * Removes the store entries that are not among the `storedReferences` of any object, in the cluster or in the archive.
 * The sweep considers only entries whose owner marker names this cluster and namespace, and skips those stored in the
 * last `minAgeMs`. An entry is removed only if every read that could have found a reference to it has succeeded.
 *
 * @returns the number of entries that were removed
 */
export async function sweepArtifacts(
  deps: SweepDeps,
  minAgeMs: number,
  signal: AbortSignal,
  { listing = deps.store.list(), onRemoved }: SharedListing = {},
): Promise<number> {
  async function* oldEntries(): AsyncGenerator<StoredRun> {
    for await (const entry of listing) if (deps.clock.now() - entry.modifiedAt >= minAgeMs) yield entry;
  }

  let count = 0;
  // List the store first, so that any Run with stored artifacts already existed before the API server is queried.
  for await (const entries of chunks(notInArchive(deps, oldEntries(), signal), entriesPerScan)) {
    const removed = await removeUnreferenced(deps, entries, minAgeMs, signal);
    for (const entry of entries) if (removed.has(entry.runUid)) onRemoved?.(entry);
    count += removed.size;
  }

  return count;
}

async function removeUnreferenced(
  deps: SweepDeps,
  listed: readonly StoredRun[],
  minAgeMs: number,
  signal: AbortSignal,
): Promise<Set<string>> {
  const { logger, store } = deps;
  const entries = new Set(listed.map(({ runUid }) => runUid));
  for (const kind of scanOrder) await keepReferenced(deps, kind, entries, signal);
  // A source passes from a Workflow to its runs, so the runs must be read after the Workflows.
  if (entries.values().some(isSourceEntry)) await keepSourcesOfSnapshots(deps, entries, signal);

  // Query again, because a run may have been archived and removed from the cluster since the first query.
  const unreferenced = listed.filter(({ runUid }) => entries.has(runUid));
  const unclaimed = new Set(await Array.fromAsync(notInArchive(deps, unreferenced, signal), ({ runUid }) => runUid));
  const removed = new Set<string>();
  for await (const runUid of notReused(deps, unclaimed, minAgeMs)) {
    signal.throwIfAborted();
    try {
      await store.delete(runUid);
      removed.add(runUid);
    } catch (error) {
      logger.warn("could not remove unreferenced artifacts; retrying in the next sweep", { runUid, error });
    }
  }

  return removed;
}

/**
 * A client may have reused an upload or a source during the scan, so its age is checked again just before its removal.
 */
async function* notReused(
  { clock, store }: SweepDeps,
  entries: ReadonlySet<string>,
  minAgeMs: number,
): AsyncGenerator<string> {
  const reusable = new Set(entries.values().filter((entry) => isUploadEntry(entry) || isSourceEntry(entry)));
  // One list of all entries would become outdated while its first entries are deleted.
  for (const entry of reusable) {
    for await (const { runUid, modifiedAt } of store.list(entry)) {
      if (runUid === entry && clock.now() - modifiedAt >= minAgeMs) yield runUid;
    }
  }

  yield* entries.difference(reusable);
}

/**
 * Removes from `unclaimed` the sources in the snapshots of runs. `status.sources` is not sufficient, because a run gets
 * it only when it starts.
 */
async function keepSourcesOfSnapshots(
  { client, clock, logger, namespace }: SweepDeps,
  unclaimed: Set<string>,
  signal: AbortSignal,
): Promise<void> {
  const keep = (refs: readonly Pick<ArtifactRef, "location">[]) => {
    for (const ref of refs) unclaimed.delete(runUidOf(ref) ?? "");
  };

  for await (const run of pages(createSummaryClient(client.transport), workflowRuns, { namespace, signal })) {
    const { metadata, status } = run;
    if (status?.sources !== undefined) {
      keep(status.sources.map(({ artifact }) => artifact));
      continue;
    }

    if (!snapshotsWorkflows(run)) continue;

    const name = snapshotName(metadata.name, metadata.uid);
    const snapshot = await ignoreNotFound(client.of(controllerRevisions).get({ name, namespace }, signal));
    if (snapshot === undefined && isStarting(run, clock.now())) {
      // The controller may have read any earlier version of a Workflow, and be about to store it.
      logger.info("keeping all sources until the next sweep, because a run is starting", {
        workflowRun: metadata.name,
      });
      for (const entry of unclaimed) if (isSourceEntry(entry)) unclaimed.delete(entry);
      return;
    }

    keep(snapshotSources(snapshot?.data));
  }
}

function isStarting({ metadata, status }: WorkflowRun, now: number): boolean {
  const ageMs = now - (parseTime(metadata.creationTimestamp) ?? now);
  return (status?.phase ?? "Pending") === "Pending" && ageMs < maxStartingMs;
}

/** A called run shares the snapshot of its top-level run, and a run from a backup never starts. */
function snapshotsWorkflows(run: WorkflowRun): boolean {
  if (callerOf(run) !== undefined || isRestored(run)) return false;

  const { workflowRef, jobs = {} } = run.spec;
  return workflowRef !== undefined || Object.values(jobs).some(({ uses }) => uses !== undefined);
}

type Entries<T> = AsyncIterable<T> | Iterable<T>;

/** Yields the entries to which no archived run refers. */
async function* notInArchive(
  deps: SweepDeps,
  allEntries: Entries<StoredRun>,
  signal: AbortSignal,
): AsyncGenerator<StoredRun> {
  for await (const entries of chunks(allEntries, maxReviewedEntries)) {
    const review = await askArchive(deps, { entries: entries.map(({ runUid }) => runUid) }, signal);
    const unreferenced = new Set(review?.status?.unreferenced);
    yield* entries.filter(({ runUid }) => review === undefined || unreferenced.has(runUid));
  }
}

/**
 * Returns undefined if the cluster has no archive. An agent without `hasArchive` asks too, because its Pod can keep
 * running for hours after an operator has enabled the archive.
 */
export async function askArchive(
  { client, namespace, hasArchive }: SweepDeps,
  spec: ReferenceReview["spec"],
  signal: AbortSignal,
): Promise<ReferenceReview | undefined> {
  try {
    const path = referenceReviewsPath(namespace);
    return await client.transport.request<ReferenceReview>({ method: "POST", path, body: { spec }, signal });
  } catch (error) {
    // Without an archive, the chart installs neither the API nor the agent's permission for it.
    if (!hasArchive && (isNotFound(error) || isForbidden(error))) return undefined;
    throw error;
  }
}

export async function* chunks<T>(entries: Entries<T>, size: number): AsyncGenerator<T[]> {
  const chunk: T[] = [];
  for await (const entry of entries) if (chunk.push(entry) === size) yield chunk.splice(0);
  if (chunk.length > 0) yield chunk;
}

/** Removes from `unclaimed` every entry that an object of the kind references. */
async function keepReferenced(
  deps: SweepDeps,
  kind: KindRecord,
  unclaimed: Set<string>,
  signal: AbortSignal,
): Promise<void> {
  if (unclaimed.size === 0) return;

  for await (const { entry, artifacts = [], uploads = [], pastReplicasOf } of referencesIn(deps, kind, signal)) {
    if (entry !== undefined) unclaimed.delete(entry);
    if (pastReplicasOf !== undefined)
      for (const { uid } of await loadPastReplicas(deps.client, pastReplicasOf, { signal })) unclaimed.delete(uid);

    for (const ref of artifacts) if (ref !== undefined) unclaimed.delete(runUidOf(ref) ?? "");
    const targets = uploads.flatMap((digest) => (digest === undefined ? [] : uploadTargets(deps.store, digest)));
    for (const { runUid } of targets) unclaimed.delete(runUid);
  }
}

/** The names of archives and their objects start with the ID of the save. */
const saveOf = (name: string | undefined) => name?.split(".", 1)[0];

/**
 * Removes the saved workspaces that are not among the `storedReferences` of any object.
 *
 * @param archive limits the sweep to the objects of this archive's save
 */
export async function sweepSavedWorkspaces(
  deps: Pick<SweepDeps, "client" | "clock" | "namespace">,
  store: CacheStore,
  minAgeMs: number,
  signal: AbortSignal,
  archive?: string,
): Promise<void> {
  const listed = (await store.list()).filter(({ name }) => archive === undefined || saveOf(name) === saveOf(archive));
  const old = listed.filter(({ modifiedAt }) => deps.clock.now() - modifiedAt >= minAgeMs);
  if (old.length === 0) return;

  const needed = new Set<string | undefined>();
  // A reference moves in both directions, and is written to the new holder before the old holder drops it.
  for (const kind of [persistentworkspaces, workflowruns, persistentworkspaces, workflowruns]) {
    for await (const { saves = [] } of referencesIn(deps, kind, signal)) for (const id of saves) needed.add(saveOf(id));
  }

  await store.delete(old.map(({ name }) => name).filter((name) => !needed.has(saveOf(name))));
}

async function* referencesIn(
  deps: Pick<SweepDeps, "client" | "namespace">,
  kind: KindRecord,
  signal: AbortSignal,
): AsyncGenerator<StoredReferences> {
  if (kind.storedReferences === "none") return;

  for await (const object of listObjects(deps, kind, signal)) yield kind.storedReferences(object);
}

/** Yields the complete objects of a kind, unless the kind refers to no stored data. */
export async function* listObjects(
  { client, namespace }: Pick<SweepDeps, "client" | "namespace">,
  { resource, storedReferences }: KindRecord,
  signal: AbortSignal,
): AsyncGenerator<KubeObject> {
  if (storedReferences === "none") return;

  const isWorkflowRun = resource === workflowruns.resource;
  // Large runs are loaded one at a time, which bounds the memory of a sweep.
  const lister = isWorkflowRun ? createSummaryClient(client.transport) : client;
  for await (const listed of pages(lister, resource, { namespace, signal })) {
    yield isWorkflowRun ? await loadJobDetails(client.of(controllerRevisions), listed as WorkflowRun, signal) : listed;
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
