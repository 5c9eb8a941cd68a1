import { MemoryFiles } from "#files/testing/memory-files.ts";
import { createFilesystemStore } from "#stores/filesystem/store.ts";
import type { Store, StoreOwner } from "#stores/port.ts";
import type { Random } from "#system/ports.ts";

export interface MemoryStoreOptions {
  readonly owner: StoreOwner;
  readonly random: Random;
  readonly now: () => number;
  readonly volumeClaimName?: string;
  /** The capacity of the disk in bytes. Default: no limit. */
  readonly capacityBytes?: number;
}

/**
 * Creates a store for the simulation, using the filesystem driver on an in-memory volume. To share a volume between
 * Pods or namespaces, pass the same `files`.
 */
export function createMemoryStore(options: MemoryStoreOptions, files = memoryVolume(options)): Store {
  const { owner, random, volumeClaimName } = options;
  return createFilesystemStore({ files, owner, random, ...(volumeClaimName !== undefined && { volumeClaimName }) });
}

/** The volume of a {@link createMemoryStore}. */
export function memoryVolume({ now, capacityBytes }: Pick<MemoryStoreOptions, "now" | "capacityBytes">): MemoryFiles {
  return new MemoryFiles({ root: "/artifacts", now, ...(capacityBytes !== undefined && { capacityBytes }) });
}
