import type { Draft, StoredObject } from "./types.ts";

/**
 * One committed change. `previous` is what the key held before; `object` of a DELETED carries the deletion's version.
 */
export interface Change {
  readonly type: "ADDED" | "MODIFIED" | "DELETED";
  readonly resource: string;
  readonly revision: number;
  readonly object: StoredObject;
  readonly previous: StoredObject | undefined;
}

/** Where an object is kept. `namespace` is `""` for cluster-scoped ones. */
export interface StorageKey {
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
}

/**
 * Stores the objects. All operations are synchronous, so a verb can read, decide and write without interruption. One
 * revision counter covers all resources, and becomes the resourceVersion of each written object.
 */
export interface Storage {
  /** Revision of the last change; at least 1. */
  readonly revision: number;
  get(key: StorageKey): StoredObject | undefined;
  /**
   * Lists objects in order of namespace and name.
   *
   * @param namespace undefined for all namespaces
   * @param after only lists objects after this position
   */
  list(
    resource: string,
    namespace?: string,
    after?: { readonly namespace: string; readonly name: string },
  ): Iterable<StoredObject>;
  /** Counts the objects that {@link list} would return, without iterating over them. */
  count(resource: string, namespace?: string, after?: { readonly namespace: string; readonly name: string }): number;
  /** Stores a draft under the next revision, which becomes its resourceVersion. This freezes the draft. */
  put(resource: string, draft: Draft): Change;
  /** Removes an object that exists. */
  delete(key: StorageKey): Change;
  /** Changes of a resource after a revision, oldest first; undefined when history does not reach back that far. */
  changes(resource: string, after: number): readonly Change[] | undefined;
  /** Forgets the history up to and including a revision. */
  compact(revision: number): void;
  /**
   * Resolves when everything stored so far would survive a crash. Absent if the storage is not persistent. Wait for it
   * before responding to another process, which must never see data that could still be lost.
   */
  settled?(): Promise<void>;
  /** Whether `settled` is waiting for disk space. */
  readonly isStalled?: boolean;
}

/** Order of keys as in etcd, where a namespace is followed by a slash. */
export function compareNamespaces(a: string, b: string): number {
  const left = `${a}/`;
  const right = `${b}/`;
  return left < right ? -1 : left > right ? 1 : 0;
}
