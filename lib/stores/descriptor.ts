import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { ArtifactStoreSpec } from "#api/kinds/runtime.ts";
import type { Volume, VolumeMount } from "#kube/builtin.ts";

/** Coordinates as a store and a reference have them both. */
export type Coordinates = Pick<ArtifactRef["location"], "filesystem" | "s3"> | ArtifactStoreSpec;

/** What the agent's container needs to reach a store. */
export interface StoreAccess {
  readonly args: readonly string[];
  readonly volumes: readonly Volume[];
  readonly mounts: readonly VolumeMount[];
  /** Annotations of the Pod, given the names of all its containers but the agent. */
  annotations?(others: readonly string[]): Readonly<Record<string, string>>;
}

/** What everybody knows of the stores of one driver, without opening one: pure, and without the code that talks to it. */
export interface StoreDescriptor {
  /** Where a store writes to, as people would write it. Equal texts are equal places. */
  describe(store: ArtifactStoreSpec): string;
  /** What holds the bytes, by its word and its name; a reference need not name it. */
  readonly container: string;
  containerOf(at: Coordinates): string | undefined;
  /** Whether a reference of this driver points into the store. */
  holds(store: ArtifactStoreSpec, location: ArtifactRef["location"]): boolean;
  access(store: ArtifactStoreSpec): StoreAccess | undefined;
}
