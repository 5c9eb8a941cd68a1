import type { AnyMachineSnapshot } from "xstate";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";

/**
 * Sample events of a statechart. Every event type has at least one, and together they reach every guard outcome. A type
 * without a sample is a compile error.
 */
export type Samples<E extends { readonly type: string }> = {
  readonly [T in E["type"]]: readonly Extract<E, { readonly type: T }>[];
};

/** The inputs for walking a statechart. */
export interface Walk {
  readonly samples: Readonly<Record<string, readonly { readonly type: string }[]>>;
  /** Snapshots that cannot be reached in a few events, such as a counter at its bound. */
  readonly starts?: readonly AnyMachineSnapshot[];
  /** The number of reachable paths. It keeps a lost sample from shrinking the walk unnoticed. */
  readonly minimumPaths: number;
  /**
   * Returns what distinguishes snapshots in the walk. Without it, counters and times would make every snapshot
   * distinct.
   */
  essence(snapshot: AnyMachineSnapshot): unknown;
}

/** Milliseconds since the epoch, `seconds` after a fixed instant that has microseconds. */
export function at(seconds: number): number {
  return 1_751_803_200_000.123 + seconds * 1000;
}

/** Reduces a counter to what the guards distinguish: zero, some, or at its limit. */
export function bucket(value: number | undefined, bound: number): "none" | "some" | "full" {
  if ((value ?? 0) === 0) return "none";
  return (value ?? 0) >= bound ? "full" : "some";
}

/** Builds an artifact of the Run with this UID. */
export function artifact(name: string, runUID: string): ArtifactRef {
  return {
    name,
    driver: "Filesystem",
    type: "File",
    location: { filesystem: { path: `runs/${runUID}/artifacts/${name}` } },
    sizeBytes: 4,
    digest: `sha256:${"0123456789abcdef".repeat(4)}`,
  };
}

/** Returns the ID of an archive that the given save has stored. */
export const archiveOf = (request: string): string => `${request}.1@sha256:${"0".repeat(64)}`;
