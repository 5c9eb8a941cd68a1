/** Compares the configured database with the archive that the cluster has recorded. */
import {
  type ArchiveIdentity,
  archiveLease,
  type IdentityRecord,
  identityAnnotations,
  identityMismatch,
  identityRecordOf,
} from "#api/archive/identity.ts";
import { sweepsWithoutArchive } from "#api/archive/references.ts";
import { archivedAnnotation, isArchived } from "#api/archive/state.ts";
import type { DatabaseIdentity } from "#archive/port.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import type { PoolSettings } from "#controllers/runtime-pool/index.ts";
import { type Lease, leases } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { sleep } from "#system/ports.ts";
import { jsonEqual } from "#util/json.ts";
import { patchMetadata } from "./protection.ts";

export interface IdentityTracker {
  /** Reads the record, without waiting for the database. Call this before anything creates Pods or deletes runs. */
  load(signal: AbortSignal): Promise<void>;
  /** Checks the database, and records its revision. @throws if it is unavailable, or is not the cluster's archive */
  verify(): Promise<ArchiveIdentity>;
  /** Returns the identity that a write must find. @throws like `verify` */
  expected(): Promise<ArchiveIdentity>;
  /** Whether stored data may belong to archived runs, even if no archive is configured. */
  hasArchive(): boolean;
  isMismatched(): boolean;
}

/** @param found undefined if no archive is configured */
function mismatchOf(
  record: ArchiveIdentity,
  found: DatabaseIdentity | undefined,
  clusterUid: string,
): string | undefined {
  if (found === undefined)
    return record.revision === 0 ? undefined : "this cluster has an archive, but archive.secretName is not set";
  if (found.owner !== "" && found.owner !== clusterUid)
    return `the database belongs to another cluster (${found.owner})`;
  return identityMismatch(record, found);
}

export function trackArchiveIdentity(
  deps: ControllerDeps,
  informers: Informers,
  { clusterUid, cluster }: Pick<PoolSettings, "clusterUid" | "cluster">,
): IdentityTracker {
  const { archive, clock, logger } = deps;
  const api = deps.client.of(leases);
  const ref = archiveLease(cluster?.installation);
  let record: IdentityRecord = { revision: 0 };
  let running: Promise<unknown> = Promise.resolve();
  let queued: Promise<ArchiveIdentity> | undefined;

  function annotationsOf(next: IdentityRecord, others: Readonly<Record<string, string>> = {}): Record<string, string> {
    const annotations = { ...others };
    for (const key of ["uid", "revision", "mismatch", "accept"] as const) {
      if (next[key] === undefined) delete annotations[identityAnnotations[key]];
      else annotations[identityAnnotations[key]] = String(next[key]);
    }

    return annotations;
  }

  const create = () => api.create({ metadata: { ...ref, annotations: annotationsOf(record) }, spec: {} });

  async function save(lease: Lease, next: IdentityRecord): Promise<void> {
    const annotations = annotationsOf(next, lease.metadata.annotations);
    if (!jsonEqual(annotations, lease.metadata.annotations))
      await api.update({ ...lease, metadata: { ...lease.metadata, annotations } });

    record = next;
  }

  /** Reads stored data: release 0.2.0 kept no record, but its Pod templates show whether it had an archive. */
  const hadArchive = () => [...informers.replicaSets.values()].some(({ spec }) => !sweepsWithoutArchive(spec.template));

  async function load(): Promise<void> {
    const lease = await ignoreNotFound(api.get(ref));
    record = lease ? identityRecordOf(lease) : { revision: Number(hadArchive()) };
    if (lease === undefined && hasArchive()) await create();
  }

  async function compare(): Promise<ArchiveIdentity> {
    const lease = (await ignoreNotFound(api.get(ref))) ?? (await create());
    const recorded = identityRecordOf(lease);
    let found = await archive?.identity();
    const name = found?.uid ?? "none";
    const isAccepted = recorded.accept === name;
    const cause = mismatchOf(recorded, found, clusterUid);
    if (cause !== undefined && !isAccepted) {
      const command = `kubectl annotate lease ${ref.name} -n ${ref.namespace} --overwrite ${identityAnnotations.accept}=${name}`;
      const mismatch = `${cause}, so cleanup is paused. Correct the configuration or, to give up the missing runs and their artifacts, run: ${command}`;
      await save(lease, { ...recorded, mismatch });
      throw new Error(mismatch);
    }

    if (cause !== undefined) await clearArchivedMarks();
    if (found !== undefined && (cause !== undefined || found.owner === "")) {
      found = { uid: found.uid, owner: clusterUid, revision: Math.max(found.revision, recorded.revision || 0) + 1 };
      await archive?.claim(found);
    }

    const identity = found ? { uid: found.uid, revision: found.revision } : { revision: 0 };
    await save(lease, { ...identity, accept: isAccepted ? undefined : recorded.accept });
    return identity;
  }

  /** The runs that are still in the cluster must be stored again, in the accepted database. */
  async function clearArchivedMarks(): Promise<void> {
    for (const run of [...informers.workflowRuns.values()].filter(isArchived))
      await ignoreNotFound(patchMetadata(deps, informers, run, { annotations: { [archivedAnnotation]: null } }));
  }

  /** Callers share the next comparison, because a comparison that has already begun may not include their writes. */
  function verify(): Promise<ArchiveIdentity> {
    queued ??= running.then(() => {
      queued = undefined;
      return compare();
    });
    running = queued.catch(() => {});
    return queued;
  }

  const hasArchive = () => archive !== undefined || record.revision !== 0;
  const isMismatched = () => (archive === undefined ? hasArchive() : record.mismatch !== undefined);

  return {
    verify,
    hasArchive,
    isMismatched,
    expected: async () => (record.uid === undefined || isMismatched() ? verify() : record),
    async load(signal) {
      // A temporary local cluster has no record.
      if (archive === undefined && cluster?.installation === undefined && !hadArchive()) return;

      for (;;) {
        signal.throwIfAborted();
        try {
          return await load();
        } catch (error) {
          logger.warn("could not read the identity of the archive; retrying", { error });
          await sleep(clock, 1000, signal);
        }
      }
    },
  };
}
