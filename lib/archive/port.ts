/** The archive of finished WorkflowRuns. This file imports no database driver. */
import type { ArchiveIdentity } from "#api/archive/identity.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { ControllerRevision } from "#kube/builtin.ts";

/**
 * A finished top-level WorkflowRun and the objects that belong to it, as the API server last returned them. The objects
 * of adopted jobs are included, although their owner is an earlier run.
 */
export interface ArchiveRecord {
  readonly workflowRun: WorkflowRun;
  /** The Workflows and Actions that the run used. Absent if its jobs are inline and use none. */
  readonly snapshot?: ControllerRevision;
  /** The called WorkflowRuns of all levels and attempts. */
  readonly calledRuns: readonly WorkflowRun[];
  /** The Runs of all steps and attempts, including the steps of called runs. They have no `source`, `mode` or `env`. */
  readonly runs: readonly Run[];
  readonly batches: readonly Batch[];
  readonly actions: readonly WorkflowAction[];
}

/** Identifies an object in a record. If both `name` and `uid` are set, both must match. */
export type MemberRef = { readonly kind: "WorkflowRun" | "Run" | "Batch" } & (
  | { readonly name: string; readonly uid?: string }
  | { readonly name?: string; readonly uid: string }
);

/** Selects top-level runs. A run must match all filters. */
export interface ArchiveQuery {
  /** If not set, the query covers all namespaces, including deleted ones. */
  readonly namespaceUid?: string | undefined;
  readonly name?: string | undefined;
  /** A part of the name. This filter has no index. */
  readonly nameContains?: string | undefined;
  /** A part of the name, of the title or of the Workflow's name, in any case. This filter has no index. */
  readonly search?: string | undefined;
  readonly uid?: string | undefined;
  readonly workflow?: string | undefined;
  readonly phase?: string | undefined;
  readonly reason?: string | undefined;
  /** The UID of the archived run that a Retry has continued. */
  readonly restoredFrom?: string | undefined;
  /** The earliest creation time (inclusive), in milliseconds since the epoch. */
  readonly since?: number | undefined;
  /** The latest creation time (exclusive), in milliseconds since the epoch. */
  readonly until?: number | undefined;
  /** Effective inputs, including defaults. A value that is not a string is compared as JSON. */
  readonly inputs?: Readonly<Record<string, string>> | undefined;
  readonly labelSelector?: string | undefined;
  readonly limit: number;
  /** The token of the previous page. */
  readonly continue?: string | undefined;
}

export interface ArchivePage {
  /**
   * Newest first. The runs have no `spec.jobs`, `spec.caller`, `spec.github`, `status.jobs` or `status.history`, and an
   * empty `spec.trial`.
   */
  readonly items: readonly { readonly namespaceUid: string; readonly workflowRun: WorkflowRun }[];
  readonly continue?: string;
}

/** A label selector or a continue token is invalid. Any other error means that the archive is unavailable. */
export class InvalidQueryError extends Error {
  override readonly name = "InvalidQueryError";
}

/** A position in the list of all records, which is ordered from the newest to the oldest. */
export interface ReindexCursor {
  readonly created: number;
  readonly id: number;
}

export interface ReindexResult {
  /** The number of records that were outdated. */
  readonly updated: number;
  /** Not set if all records have been checked. */
  readonly next?: ReindexCursor;
}

export interface DatabaseIdentity extends Required<ArchiveIdentity> {
  /** The UID of the cluster that uses the database. Empty until a cluster has claimed it. */
  readonly owner: string;
}

/**
 * Records belong to the UID of a namespace, so a namespace that is recreated with the same name starts empty.
 *
 * A method with the parameter `expected` fails if the database is not that archive, or is an older copy of it. The
 * default is the first database that such a method has used.
 */
export interface Archive {
  identity(): Promise<DatabaseIdentity>;
  /** Sets the owner and the revision of the archive with this UID. */
  claim(identity: DatabaseIdentity): Promise<void>;
  /** Stores a record, or updates the record of the same run. An earlier attempt never replaces a later attempt. */
  put(namespaceUid: string, record: ArchiveRecord, expected?: ArchiveIdentity): Promise<void>;
  /** Replaces the labels and annotations of a top-level run, unless it has been deleted from the archive. */
  relabel(run: WorkflowRun, expected?: ArchiveIdentity): Promise<void>;
  /** Returns the newest record that contains the object. */
  find(namespaceUid: string, member: MemberRef): Promise<ArchiveRecord | undefined>;
  list(query: ArchiveQuery): Promise<ArchivePage>;
  /** Deletes the record of a top-level run. Returns false if it did not exist. */
  delete(namespaceUid: string, uid: string): Promise<boolean>;
  /**
   * Returns the given store entries that a record refers to. This takes the namespace's name, so that the artifacts of
   * a deleted namespace's runs are kept until the runs expire.
   */
  referencedEntries(namespace: string, entries: readonly string[], expected?: ArchiveIdentity): Promise<string[]>;
  /**
   * Passes to `visit` every record that refers to one of the `released` entries, or to one of the `entries` whose
   * artifacts a record lets expire. A record can be visited more than once.
   */
  visitExpiring(
    namespace: string,
    selection: { readonly entries: readonly string[]; readonly released: readonly string[] },
    visit: (record: ArchiveRecord) => void,
    expected?: ArchiveIdentity,
  ): Promise<void>;
  /**
   * Deletes up to `limit` records of runs that finished before a time, except for `keptUids`, and identifies the
   * deleted runs.
   */
  expire(
    finishedBefore: number,
    limit: number,
    keptUids: readonly string[],
    expected?: ArchiveIdentity,
  ): Promise<{ namespace: string; name: string; uid: string }[]>;
  /**
   * Checks a page of records after the cursor, and adds the missing search terms to at most `limit` stored records
   * from before release 0.4.0.
   */
  reindex(cursor: ReindexCursor | undefined, limit: number, expected?: ArchiveIdentity): Promise<ReindexResult>;
  /** Lists the UIDs of the namespaces that have had this name and have records. */
  namespaceUids(namespace: string): Promise<{ uid: string; runs: number; lastFinished: number }[]>;
  /** Moves all records of one namespace UID to another. */
  reassign(fromUid: string, toUid: string): Promise<void>;
  close(): Promise<void>;
}
