import { type CacheStore, type Store, StoreUnavailableError } from "./port.ts";

/** Counts the failed or rejected store calls, by operation. */
export type StoreErrors = Record<"put" | "open" | "delete" | "log", number>;

/** Wraps a store to count its errors. */
export function countedStore(store: Store, errors: StoreErrors): Store {
  const countErrors = <T>(operation: keyof StoreErrors, call: Promise<T>) =>
    call.catch((error: unknown) => {
      if (error instanceof StoreUnavailableError) errors[operation]++;
      throw error;
    });
  const countedObjects = (objects: CacheStore): CacheStore => ({
    ...objects,
    put: (...args) => countErrors("put", objects.put(...args)),
    open: (name) => countErrors("open", objects.open(name)),
  });
  return {
    driver: store.driver,
    owner: store.owner,
    locate: (target) => store.locate(target),
    put: (...args) => countErrors("put", store.put(...args)),
    open: (ref) => countErrors("open", store.open(ref)),
    stat: (ref) => countErrors("open", store.stat(ref)),
    list: (onlyRunUid) => store.list(onlyRunUid),
    delete: (runUid) => countErrors("delete", store.delete(runUid)),
    deleteArtifacts: (runUid, names) => countErrors("delete", store.deleteArtifacts(runUid, names)),
    abandonUploads: async (before) => store.abandonUploads?.(before),
    caches: countedObjects(store.caches),
    workspaces: countedObjects(store.workspaces),
    installations: countedObjects(store.installations),
    installationHolds: countedObjects(store.installationHolds),
    logs: { ...store.logs, put: (...args) => countErrors("log", store.logs.put(...args)) },
  };
}
