import type { ArtifactRef } from "../kinds/artifact-ref.ts";
import type { ArtifactStoreSpec } from "../kinds/runtime-artifact-store.ts";

interface StoreLocation {
  /** The kind of resource that holds the data. */
  readonly container: string;
  /** Returns the name of that resource. A reference does not have to name it. */
  containerOf(at: Pick<ArtifactRef["location"], "filesystem" | "s3"> | ArtifactStoreSpec): string | undefined;
  describe(store: ArtifactStoreSpec): string;
}

/** Returns a bucket's prefix without leading or trailing slashes, or an empty string if there is none. */
export const prefixOf = (s3: ArtifactStoreSpec["s3"]): string => (s3?.prefix ?? "").replace(/^\/+|\/+$/g, "");

/** How each driver names the location of its data. */
export const storeLocations: Readonly<Record<ArtifactStoreSpec["driver"], StoreLocation>> = {
  Filesystem: {
    container: "claim",
    containerOf: ({ filesystem }) => filesystem?.volumeClaimName,
    describe: ({ filesystem }) => `claim ${filesystem?.volumeClaimName}`,
  },
  S3: {
    container: "bucket",
    containerOf: ({ s3 }) => s3?.bucket,
    describe({ s3 }) {
      const prefix = prefixOf(s3);
      const endpoint = s3?.endpoint === undefined ? "" : ` at ${s3.endpoint.replace(/\/+$/, "")}`;
      // Without an endpoint, a bucket name is globally unique, so the region adds nothing.
      return `bucket ${s3?.bucket}${prefix === "" ? "" : ` below ${prefix}`}${endpoint}`;
    },
  },
};

/** Returns the location of a store, such as `claim results`. Equal strings mean the same location. */
export function describeStore(store: ArtifactStoreSpec | undefined): string | undefined {
  return store && storeLocations[store.driver].describe(store);
}
