import { MemoryFiles } from "#files/testing/memory-files.ts";
import type { Random } from "#kube/ports.ts";
import { createFilesystemStore } from "#stores/filesystem/store.ts";
import type { Store, StoreOwner } from "#stores/port.ts";

export interface MemoryStoreOptions {
  readonly owner: StoreOwner;
  readonly random: Random;
  readonly now: () => number;
  readonly volumeClaimName?: string;
  /** Bytes that fit, then the disk is full. Default: no limit. */
  readonly capacityBytes?: number;
}

/**
 * A store for the simulation: the filesystem driver on a volume in memory. Several stores (of several Pods or namespaces)
 * share a volume by giving the same `files`.
 */
export function createMemoryStore(options: MemoryStoreOptions, files = memoryVolume(options)): Store {
  const { owner, random, volumeClaimName } = options;
  return createFilesystemStore({ files, owner, random, ...(volumeClaimName !== undefined && { volumeClaimName }) });
}

/** The volume of a {@link createMemoryStore}. */
export function memoryVolume({ now, capacityBytes }: Pick<MemoryStoreOptions, "now" | "capacityBytes">): MemoryFiles {
  return new MemoryFiles({ root: "/artifacts", now, ...(capacityBytes !== undefined && { capacityBytes }) });
}
