import type { ArtifactStoreSpec } from "#api/kinds/runtime-artifact-store.ts";
import { type AgentPod, agentFlag } from "#api/runtimes/agent-pod.ts";
import type { StoreAccess, StoreDescriptor } from "./descriptor.ts";
import { filesystemDescriptor } from "./filesystem/descriptor.ts";
import { s3Descriptor } from "./s3/descriptor.ts";

/** All drivers that a Runtime can name. */
export const storeDescriptors: Readonly<Record<ArtifactStoreSpec["driver"], StoreDescriptor>> = {
  Filesystem: filesystemDescriptor,
  S3: s3Descriptor,
};

/**
 * Returns the configuration that a Runtime's agent needs to reach its store, or undefined if the Runtime has no store.
 */
export function storeAccess(store: ArtifactStoreSpec | undefined): StoreAccess | undefined {
  return store && storeDescriptors[store.driver].access(store);
}

/** Returns the store that a Pod's agent uses. During a rollout, it can differ from the store in the Runtime's spec. */
export function storeOfPod(pod: AgentPod): ArtifactStoreSpec | undefined {
  const flag = (name: string) => agentFlag(pod, name);
  return Object.values(storeDescriptors).flatMap((descriptor) => descriptor.fromFlags(flag) ?? [])[0];
}
