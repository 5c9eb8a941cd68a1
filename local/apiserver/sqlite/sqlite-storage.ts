import { diskFull } from "#apiserver/errors.ts";
import { createMemoryStorage } from "#apiserver/memory-storage.ts";
import type { Storage } from "#apiserver/storage.ts";
import type { StoredObject } from "#apiserver/types.ts";
import { errorMessage } from "#util/error-message.ts";
import { deepFreeze } from "#util/json-edit.ts";
import { type Change, type Database, DiskFullError, type Row } from "./database.ts";
import type { Reserve } from "./reserve.ts";

/** A storage that can be closed. */
export interface DurableStorage extends Storage {
  settled(): Promise<void>;
  /** Commits pending changes and closes the file. Nothing may be stored afterwards. */
  close(): void;
}

export interface SqliteStorageOptions {
  readonly database: Database;
  /** How many changes per resource a watch can resume from. The history does not survive a restart. */
  readonly watchHistory: number;
  /** Schedules one callback to run soon. All changes until then are committed together. */
  readonly soon: (commit: () => void) => void;
  /** Space that is reserved for when the disk is full. */
  readonly reserve: Reserve;
}

/**
 * Serves reads from memory, and writes every change to a file. Changes that arrive close together share a commit, and
 * {@link DurableStorage.settled} reports when it is done.
 *
 * While the disk is full, new objects are rejected with 503 and a retry delay. Existing objects can still be updated
 * and deleted, using the reserve. If a program uses up the reserve too, the storage is stalled until there is space.
 *
 * If the file cannot be written for another reason, `soon` receives a callback that throws, which ends the process,
 * because memory then holds changes that will never be stored. No acknowledged change is lost, and no further change is
 * acknowledged.
 */
export function createSqliteStorage({ database, watchHistory, soon, reserve }: SqliteStorageOptions): DurableStorage {
  const memory = createMemoryStorage(watchHistory, {
    revision: Math.max(1, database.revision()),
    objects: restore(database.rows()),
  });
  let pending: (PromiseWithResolvers<void> & { readonly changes: Change[] }) | undefined;
  let isFull = true;
  let isStalled = false;
  let broken: Error | undefined;

  const commit = (): void => {
    if (broken !== undefined) throw broken;
    if (pending === undefined) return;

    try {
      store(pending.changes);
    } catch (error) {
      // The commit is retried when there is space.
      isStalled = error instanceof DiskFullError;
      if (isStalled) return;

      const why = errorMessage(error);
      broken = new Error(`the state of the local cluster cannot be written: ${why}; the cluster is stopping`, {
        cause: error,
      });
      throw broken;
    }

    const { resolve } = pending;
    pending = undefined;
    isStalled = false;
    resolve();
  };

  const waitForSpace = () =>
    reserve.refill(() => {
      isFull = false;
      commit();
    });

  const store = (changes: readonly Change[]): void => {
    try {
      database.store(changes);
    } catch (error) {
      if (isFull || !(error instanceof DiskFullError)) throw error;

      isFull = true;
      reserve.release();
      waitForSpace();
      database.store(changes);
    }
  };

  const change = (entry: Change): void => {
    if (pending === undefined) {
      pending = { ...Promise.withResolvers<void>(), changes: [] };
      soon(commit);
    }

    pending.changes.push(entry);
  };

  waitForSpace();
  return {
    get revision() {
      return memory.revision;
    },
    get isStalled() {
      return isStalled;
    },
    get: (key) => memory.get(key),
    list: (resource, namespace, after) => memory.list(resource, namespace, after),
    count: (resource, namespace, after) => memory.count(resource, namespace, after),
    changes: (resource, after) => memory.changes(resource, after),
    compact: (revision) => memory.compact(revision),

    put(resource, draft) {
      if (broken !== undefined) throw broken;

      const { name: wanted, namespace: wantedNamespace = "" } = draft.metadata;
      if (isFull && memory.get({ resource, namespace: wantedNamespace, name: wanted }) === undefined) throw diskFull();

      const done = memory.put(resource, draft);
      const { name, namespace = "" } = done.object.metadata;
      change({ resource, namespace, name, revision: done.revision, body: JSON.stringify(done.object) });
      return done;
    },

    delete(key) {
      if (broken !== undefined) throw broken;

      const done = memory.delete(key);
      change({ ...key, revision: done.revision, body: undefined });
      return done;
    },

    settled: async () => pending?.promise,

    close() {
      commit();
      // Changes that did not fit on the full disk were never acknowledged.
      pending = undefined;
      reserve.close();
      database.close();
    },
  };
}

function* restore(rows: Iterable<Row>): Iterable<{ resource: string; object: StoredObject }> {
  for (const { resource, body } of rows) yield { resource, object: deepFreeze(JSON.parse(body) as StoredObject) };
}
