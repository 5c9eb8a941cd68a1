import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { ArtifactStoreSpec } from "#api/kinds/runtime-artifact-store.ts";
import type { Volume, VolumeMount } from "#kube/builtin.ts";

/** What the agent's container needs to reach a store. */
export interface StoreAccess {
  readonly args: readonly string[];
  readonly volumes: readonly Volume[];
  readonly mounts: readonly VolumeMount[];
  /** Returns the Pod's annotations, given the names of all its containers except the agent. */
  annotations?(others: readonly string[]): Readonly<Record<string, string>>;
}

/** Describes the stores of one driver without opening them. It is pure, and does not include the client code. */
export interface StoreDescriptor {
  /** Whether a reference of this driver points into the store. */
  holds(store: ArtifactStoreSpec, location: ArtifactRef["location"]): boolean;
  access(store: ArtifactStoreSpec): StoreAccess | undefined;
  /** The inverse of {@link access}. It must also recognize the flags of 0.6.0 Pods during a rolling upgrade. */
  fromFlags(flag: (name: string) => string | undefined): ArtifactStoreSpec | undefined;
}
