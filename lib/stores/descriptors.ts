import type { ArtifactStoreSpec } from "#api/kinds/runtime.ts";
import type { StoreAccess, StoreDescriptor } from "./descriptor.ts";
import { filesystemPlace } from "./filesystem/descriptor.ts";
import { s3Place } from "./s3/descriptor.ts";

/** All drivers that a Runtime can name. */
export const places: Readonly<Record<ArtifactStoreSpec["driver"], StoreDescriptor>> = {
  Filesystem: filesystemPlace,
  S3: s3Place,
};

/** What the agent of a Runtime needs to reach its store; undefined without one. */
export function storeAccess(store: ArtifactStoreSpec | undefined): StoreAccess | undefined {
  return store && places[store.driver].access(store);
}
