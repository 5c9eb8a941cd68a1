import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";

/**
 * Durable storage for the artifacts of Runs, shared by the Pods that may exchange them. One contract, several drivers.
 */
export interface ArtifactStore {
  readonly driver: ArtifactRef["driver"];
  readonly owner: StoreOwner;
  /** Returns the location that {@link put} uses for an artifact, whether or not it exists. */
  locate(target: ArtifactTarget): ArtifactLocator;
  /**
   * Stores an artifact under its Run and name, atomically replacing any existing artifact. Exceeding `maxBytes` is an
   * {@link ArtifactInvalidError}. Errors from the source pass through unchanged. The source must not modify a chunk
   * after yielding it.
   */
  put(target: ArtifactTarget, bytes: AsyncIterable<Uint8Array>, options: PutOptions): Promise<StoredArtifact>;
  /** Checks that a reference belongs to this store, cluster and namespace, and opens the artifact. */
  open(ref: ArtifactLocator): Promise<OpenedArtifact>;
  /** Returns the size of the artifact, or `undefined` if it does not exist. */
  stat(ref: ArtifactLocator): Promise<{ readonly sizeBytes: number } | undefined>;
  /**
   * Lists the Runs of this cluster and namespace that have stored anything, and unowned Runs that have only an empty
   * directory. In a bucket, this reads the keys of all owners' Runs, so a sweep does it only once.
   *
   * @param onlyRunUid limits the list to one Run
   */
  list(onlyRunUid?: string): AsyncIterable<StoredRun>;
  /** Removes all data of one Run of this cluster and namespace. Missing data is not an error. */
  delete(runUid: string): Promise<void>;
  /**
   * Removes some artifacts of a finished Run of this cluster and namespace, and leaves its logs. Missing data is not an
   * error.
   */
  deleteArtifacts(runUid: string, names: readonly string[]): Promise<void>;
  /**
   * Removes the remains of uploads that began before the given time (milliseconds since the epoch) and that `delete`
   * cannot see.
   */
  abandonUploads?(before: number): Promise<void>;
}

/**
 * Stores the logs of attempts next to their Run's artifacts, with the same owner. Calling `delete` for the Run also
 * removes its logs.
 */
export interface LogStore {
  /** As {@link ArtifactStore.put}. */
  put(target: LogTarget, bytes: AsyncIterable<Uint8Array>, options: PutOptions): Promise<unknown>;
  /** @throws ArtifactMissingError if no log was stored */
  open(target: LogTarget): Promise<OpenedArtifact>;
  /** Removes the logs of a Run and leaves its artifacts. */
  delete(runUid: string): Promise<void>;
}

/**
 * Stores the caches, saved workspaces or installations of this cluster and namespace. They belong to no Run. A name can
 * have 200 bytes, because versitygw cannot replace an object whose name is close to the file system's limit.
 */
export interface CacheStore {
  /** As {@link ArtifactStore.put}. */
  put(name: string, bytes: AsyncIterable<Uint8Array>, options: PutOptions): Promise<Pick<StoredArtifact, "digest">>;
  /** @throws ArtifactMissingError */
  open(name: string): Promise<OpenedArtifact>;
  /** The result can include the temporary objects of puts that have not finished. */
  list(): Promise<readonly CacheObject[]>;
  /** A missing object is not an error. */
  delete(names: readonly string[]): Promise<void>;
}

export interface CacheObject {
  readonly name: string;
  readonly sizeBytes: number;
  /** Milliseconds since the epoch. */
  readonly modifiedAt: number;
}

/** The store that a driver opens. */
export interface Store extends ArtifactStore {
  readonly logs: LogStore;
  readonly caches: CacheStore;
  /** The archives of saved workspaces. No reference to an artifact can reach them. */
  readonly workspaces: CacheStore;
  /** The installed dependencies of projects. Unlike the caches, no program can write here. */
  readonly installations: CacheStore;
  /** Records which runs use which installations. They are separate, so that listing the installations stays fast. */
  readonly installationHolds: CacheStore;
}

export interface LogTarget {
  readonly runUid: string;
  /** From 1. */
  readonly attempt: number;
}

/** The part of a reference that locates the data. */
export type ArtifactLocator = Pick<ArtifactRef, "driver" | "location">;

export interface ArtifactTarget {
  readonly runUid: string;
  readonly name: string;
}

export interface PutOptions {
  readonly maxBytes: number;
  /** The size, if it is known. A store uses it to check its free space, or to choose the size of the parts. */
  readonly expectedBytes?: number | undefined;
  /**
   * Set if `expectedBytes` is only an upper bound. Yields the same bytes, so that a store with less space can count
   * them.
   */
  readonly preview?: (() => AsyncIterable<Uint8Array>) | undefined;
  /** Aborting ends the upload with the signal's reason and leaves nothing behind. */
  readonly signal?: AbortSignal;
  /** Called periodically while the store works on an upload without reading its bytes. */
  readonly onProgress?: (() => void) | undefined;
}

export interface StoredArtifact {
  readonly location: ArtifactRef["location"];
  readonly sizeBytes: number;
  /** `sha256:` and 64 hex digits, computed from the bytes that were stored. */
  readonly digest: string;
}

export interface OpenedArtifact {
  readonly sizeBytes: number;
  /** Yields the bytes from `start` (inclusive, default 0) to `end` (exclusive, default the end). */
  read(start?: number, end?: number): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}

export interface StoredRun {
  readonly runUid: string;
  /** The time of the last change that the store knows of, in milliseconds since the epoch. */
  readonly modifiedAt: number;
  /** The names of its artifacts. */
  readonly artifacts: readonly string[];
  /** The total size of the logs of all attempts, and the time of the newest log. Absent if the Run has no logs. */
  readonly logs?: Pick<CacheObject, "sizeBytes" | "modifiedAt">;
}

/** Adds one stored log to the `logs` of its Run. */
export const addLog = (
  logs: StoredRun["logs"],
  log: NonNullable<StoredRun["logs"]>,
): NonNullable<StoredRun["logs"]> => ({
  sizeBytes: (logs?.sizeBytes ?? 0) + log.sizeBytes,
  modifiedAt: Math.max(logs?.modifiedAt ?? 0, log.modifiedAt),
});

/** The owner of artifacts. It is stored next to them, and checked before anything is read or removed. */
export interface StoreOwner {
  /** The UID of the kube-system Namespace. In a local cluster, each state directory has its own UID. */
  readonly clusterUid: string;
  readonly namespace: string;
  /** Not stored. The data that these clusters stored for the same namespace can also be read. */
  readonly previousClusters?: readonly PreviousCluster[] | undefined;
}

/** A cluster from whose backup this cluster was restored. */
export interface PreviousCluster {
  readonly uid: string;
  /** Whether this cluster has taken ownership of the data, and may therefore also list, change and remove it. */
  readonly isOwned: boolean;
}

/**
 * The artifact or the reference is invalid, so retrying does not help. Ends the Run (ArtifactInvalid,
 * ArtifactInputFailed).
 */
export class ArtifactInvalidError extends Error {
  override readonly name = "ArtifactInvalidError";
}

/** The reference is valid, but nothing is stored there. Retrying does not help. */
export class ArtifactMissingError extends Error {
  override readonly name = "ArtifactMissingError";
}

/** The store failed (down, disk full, connection lost). Retry with backoff. */
export class StoreUnavailableError extends Error {
  override readonly name = "StoreUnavailableError";
  /** Whether the store has no space left, so that a sweep might help. */
  readonly isFull: boolean;

  constructor(message: string, options?: ErrorOptions & { readonly isFull?: boolean | undefined }) {
    super(message, options);
    this.isFull = options?.isFull ?? false;
  }
}

/**
 * The store rejected the request (no such bucket, access denied). An administrator must fix that, so it is not retried.
 */
export class StoreRefusedError extends StoreUnavailableError {}

/** Returns whether a retry might succeed. */
export const isRetryable = (error: unknown): boolean =>
  error instanceof StoreUnavailableError && !(error instanceof StoreRefusedError);
