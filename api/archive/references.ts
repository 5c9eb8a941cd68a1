/**
 * The request with which an agent, which has no database credentials, asks which store entries the archive no longer
 * needs.
 */

import { annotations } from "../labels.ts";
import type { AgentPod } from "../runtimes/agent-pod.ts";

export const referenceReviewsPath = (namespace: string): string =>
  `/apis/archive.kruntimes.io/v1alpha1/namespaces/${namespace}/referencereviews`;

/** The maximum number of entries in one request. */
export const maxReviewedEntries = 1000;

export interface ReferenceReview {
  readonly spec: {
    readonly entries: readonly string[];
    /** Asks about the individual artifacts in the entries instead. */
    readonly expiry?: {
      /** The time (RFC 3339) at which an artifact must have expired. */
      readonly cutoff: string;
      /** The entries that have artifacts which the cluster no longer needs. */
      readonly released: readonly string[];
    };
  };
  readonly status?: {
    /** Lists what may be deleted, so that an incomplete response deletes too little instead of too much. */
    readonly unreferenced: readonly string[];
    /**
     * The response to `expiry`, as `ENTRY/NAME`. An artifact that is held must be kept, even if it is also released.
     */
    readonly artifacts?: { readonly released: readonly string[]; readonly held: readonly string[] };
  };
}

/**
 * Whether a Pod or Pod template was created before the archive was enabled. Its agent takes a missing API for a cluster
 * without an archive, and an agent of 0.6.0 does not ask the archive at all.
 */
export const sweepsWithoutArchive = ({ metadata }: Pick<AgentPod, "metadata">): boolean =>
  metadata?.annotations?.[annotations.archiveAware] !== "true";
