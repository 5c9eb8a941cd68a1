import { type CacheStore, type Store, StoreUnavailableError } from "./port.ts";

/** Counts the failed or rejected store calls, by operation. */
export type StoreErrors = Record<"put" | "open" | "delete" | "log", number>;

/** Wraps a store to count its errors. */
export function countedStore(store: Store, errors: StoreErrors): Store {
  const counted = <T>(what: keyof StoreErrors, call: Promise<T>) =>
    call.catch((error: unknown) => {
      if (error instanceof StoreUnavailableError) errors[what]++;
      throw error;
    });
  const countedObjects = (objects: CacheStore): CacheStore => ({
    ...objects,
    put: (...args) => counted("put", objects.put(...args)),
    open: (name) => counted("open", objects.open(name)),
  });
  return {
    driver: store.driver,
    owner: store.owner,
    locate: (target) => store.locate(target),
    put: (...args) => counted("put", store.put(...args)),
    open: (ref) => counted("open", store.open(ref)),
    stat: (ref) => counted("open", store.stat(ref)),
    list: (onlyRunUid) => store.list(onlyRunUid),
    delete: (runUid) => counted("delete", store.delete(runUid)),
    deleteArtifacts: (runUid, names) => counted("delete", store.deleteArtifacts(runUid, names)),
    abandonUploads: async (before) => store.abandonUploads?.(before),
    caches: countedObjects(store.caches),
    workspaces: countedObjects(store.workspaces),
    logs: { ...store.logs, put: (...args) => counted("log", store.logs.put(...args)) },
  };
}
