/**
 * How workspaces that are kept only for inspection make space for running work.
 *
 * 1. When a job ends, the workflow controller gives its workspace a TTL and an {@link EvictionThreshold}.
 * 2. The agent compares the disk usage with these thresholds, and publishes a {@link DiskReport} in its Pod's Lease.
 * 3. The workspace controller releases the listed workspaces. That write conflicts with a Retry that takes a workspace
 *    back.
 * 4. The agent removes the files. If a Run fills the disk before then, the executor pauses the Run.
 */
import type { PersistentWorkspace } from "../kinds/persistent-workspace.ts";
import { annotations } from "../labels.ts";

/** In the order of eviction. */
export const evictionThresholds = ["HalfFull", "NearlyFull"] as const;
export type EvictionThreshold = (typeof evictionThresholds)[number];

export interface DiskReport {
  /** Whether the Pod has too little space for new work. */
  readonly pressure: boolean;
  /** The UIDs of the workspaces to delete, at most {@link maxEvictions}. */
  readonly evict: readonly string[];
  /** The space for downloads, if it has a limit. See `disk-space.ts`. */
  readonly space?: string;
}

export const maxEvictions = 200;

/** Returns undefined if the workspace must not be deleted before its TTL. */
export function evictionThresholdOf({ metadata, spec }: PersistentWorkspace): EvictionThreshold | undefined {
  if (spec.ttlSecondsAfterUnused === undefined || spec.cleanupPolicy === "Retain") return undefined;
  return evictionThresholds.find((threshold) => threshold === metadata.annotations?.[annotations.evictWhen]);
}
