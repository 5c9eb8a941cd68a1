/**
 * How a cluster remembers which database is its archive. Any other database would report that no run needs the stored
 * data.
 */
import { localInstallation } from "../functions/demand.ts";
import type { KubeObject } from "../meta.ts";

export interface ArchiveIdentity {
  /** Absent if the cluster has not adopted a database. */
  readonly uid?: string;
  /** Increases with each stored run, which reveals an older copy. It is 0 if no cluster has used the archive. */
  readonly revision: number;
}

/** The Lease that has the record. Helm does not own it, so no upgrade, rollback or uninstallation resets it. */
export const archiveLease = ({ namespace }: { readonly namespace: string } = localInstallation) => ({
  namespace,
  name: "kruntimes-archive",
});

export const identityAnnotations = {
  uid: "archive.kruntimes.io/database",
  revision: "archive.kruntimes.io/revision",
  /** Why the controller does not use the configured database. */
  mismatch: "archive.kruntimes.io/mismatch",
  /** An operator sets this to the UID of a database, or to `none`. The controller then removes it. */
  accept: "archive.kruntimes.io/accept",
} as const;

export interface IdentityRecord extends ArchiveIdentity {
  readonly mismatch?: string | undefined;
  readonly accept?: string | undefined;
}

export function identityRecordOf(lease: KubeObject | undefined): IdentityRecord {
  const read = (key: keyof IdentityRecord) => lease?.metadata.annotations?.[identityAnnotations[key]];
  const uid = read("uid");
  return {
    ...(uid && { uid }),
    revision: Number(read("revision") ?? 0),
    mismatch: read("mismatch"),
    accept: read("accept"),
  };
}

/** Returns why a database may lack runs that the cluster has archived, or undefined if it has them all. */
export function identityMismatch(expected: ArchiveIdentity, found: Required<ArchiveIdentity>): string | undefined {
  if ((expected.uid ?? found.uid) !== found.uid)
    return `the database contains archive ${found.uid}, but this cluster uses archive ${expected.uid}`;
  if (found.revision >= expected.revision) return undefined;
  return expected.uid === undefined
    ? "the database is new, but this cluster already had an archive"
    : `the database is an older copy of the archive (revision ${found.revision} instead of ${expected.revision})`;
}
