import { maxReviewedEntries } from "#api/archive/references.ts";
import { type ArtifactLifetime, callerOf, lifetimeOf } from "#api/artifacts/expiry.ts";
import type { Run } from "#api/kinds/run.ts";
import type { KubeObject } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { maxCallers } from "#clients/artifact-owner.ts";
import { createSummaryClient } from "#kube/client.ts";
import { ArtifactClaims } from "#stores/artifact-claims.ts";
import type { StoredRun } from "#stores/port.ts";
import { timestamp } from "#util/time.ts";
import { askArchive, chunks, listObjects, pages, type SweepDeps, scanOrder } from "./artifact-sweep.ts";

/**
 * Removes the artifacts that have expired or that users have deleted, and leaves the logs of their Runs. Nothing is
 * removed unless every read that could have found a use of it has succeeded.
 *
 * The controller rejects a Retry that needs an artifact from the moment of its expiry, and this sweep waits `marginMs`
 * longer. A Retry that was accepted has therefore reopened its run before the scan begins, and an unfinished run holds
 * its artifacts.
 *
 * @param listed a part of the store's listing, which must be older than this call
 * @returns the number of artifacts that were removed
 */
export async function sweepExpiredArtifacts(
  deps: SweepDeps,
  listed: readonly StoredRun[],
  marginMs: number,
  signal: AbortSignal,
): Promise<number> {
  if (listed.length === 0) return 0;

  const entries = listed.map(({ runUid }) => runUid);
  const cutoff = deps.clock.now() - marginMs;
  const claims = new ArtifactClaims(entries, cutoff);
  await addClusterClaims(deps, claims, signal);
  // The archive comes last, because a run is archived before it leaves the cluster.
  await addArchiveClaims(deps, claims, { entries, cutoff }, signal);

  let removed = 0;
  for (const entry of listed) {
    const { runUid } = entry;
    const names = claims.removable(entry);
    if (names.length === 0) continue;

    signal.throwIfAborted();
    try {
      await deps.store.deleteArtifacts(runUid, names);
      removed += names.length;
    } catch (error) {
      deps.logger.warn("could not remove expired artifacts; retrying in the next sweep", { runUid, error });
    }
  }

  return removed;
}

async function addClusterClaims(deps: SweepDeps, claims: ArtifactClaims, signal: AbortSignal): Promise<void> {
  const ownerLifetime = await readLifetimes(deps, signal);
  for (const kind of scanOrder) {
    for await (const object of listObjects(deps, kind, signal)) claims.add(kind, object, ownerLifetime(object));
  }
}

/** Returns a lookup of the lifetime of an object's owner. An owner that was created or deleted meanwhile is unknown. */
async function readLifetimes(
  { client, namespace }: SweepDeps,
  signal: AbortSignal,
): Promise<(object: KubeObject) => ArtifactLifetime | undefined> {
  const known = new Map<string, { callerUid: string | undefined; lifetime: ArtifactLifetime }>();
  for await (const run of pages(createSummaryClient(client.transport), workflowRuns, { namespace, signal })) {
    known.set(run.metadata.uid, { callerUid: callerOf(run)?.uid, lifetime: lifetimeOf(run) });
  }

  return (object) => {
    let callerUid = callerOf(object)?.uid;
    if (callerUid === undefined) return lifetimeOf(object as Run);

    for (let level = 0; level < maxCallers; level++) {
      const caller = known.get(callerUid);
      if (caller?.callerUid === undefined) return caller?.lifetime;

      callerUid = caller.callerUid;
    }

    return undefined;
  };
}

async function addArchiveClaims(
  deps: SweepDeps,
  claims: ArtifactClaims,
  { entries: allEntries, cutoff }: { readonly entries: readonly string[]; readonly cutoff: number },
  signal: AbortSignal,
): Promise<void> {
  const releasedInCluster = claims.releasedEntries();
  for await (const entries of chunks(allEntries, maxReviewedEntries)) {
    const released = entries.filter((entry) => releasedInCluster.has(entry));
    const review = await askArchive(deps, { entries, expiry: { cutoff: timestamp(cutoff), released } }, signal);
    if (review === undefined) return;

    const { status } = review;
    if (status?.artifacts === undefined)
      throw new Error("the response of the run-extension-api does not list which artifacts are needed");

    for (const key of status.artifacts.released) claims.released.add(key);
    for (const key of status.artifacts.held) claims.held.add(key);
  }
}
