/** How a Batch relates to its items, and to the Runs that execute them. */
import type { Batch, BatchPhase, BatchSpec } from "../kinds/batch.ts";
import { apiVersion } from "../labels.ts";
import type { KubeObject, OwnerReference } from "../meta.ts";
import { batches } from "../resources.ts";

/** In an argument, this is replaced with the item. */
export const itemPlaceholder = "{}";

/** Returns the items of an inline list. The last line does not need a newline. */
export const linesOf = (text: string): string[] => (text === "" ? [] : text.replace(/\n$/, "").split("\n"));

/** Returns the number of items, or 0 if they are in an artifact. See {@link listedSpec}. */
export const completionsOf = ({ completions, items }: BatchSpec): number =>
  completions ?? linesOf(items?.inline ?? "").length;

/**
 * Returns the spec of a Batch. If its items are in an artifact and have been listed, the list replaces the artifact.
 */
export const listedSpec = ({ spec, status }: Batch): BatchSpec => ({ ...spec, ...status?.ledger?.listed });

/** Whether each item runs in a separate working directory. */
export const hasItemDirectories = ({ items, keepFiles }: BatchSpec): boolean =>
  keepFiles === true || items?.format === "Files";

export const hasBatchEnded = (phase: BatchPhase | undefined): boolean =>
  phase === "Succeeded" || phase === "Failed" || phase === "Cancelled";

/** Returns the Batch that controls an object. Admission lets only the controller set this reference on a Run. */
export const controllingBatch = ({ metadata }: KubeObject): OwnerReference | undefined =>
  metadata.ownerReferences?.find(
    (owner) => owner.controller === true && owner.kind === batches.kind && owner.apiVersion === apiVersion,
  );

/** Returns the entry of the artifact store that holds the results of a Batch. */
export const batchEntry = (batchUid: string): string => `batch-${batchUid}`;

/** A chunk stores its results in at most two segments: one if a slow item holds it up, and one when it ends. */
export const segmentsPerChunk = 2;

/** Returns the number of a chunk's first segment. */
export const firstSegmentOf = (chunk: number): number => chunk * segmentsPerChunk;

/** Whether a Batch has ended, and the controller will not begin another attempt. */
export function isBatchDone({ spec, status }: Batch): boolean {
  const { phase, attempt = 0 } = status ?? {};
  return hasBatchEnded(phase) && (phase === "Succeeded" || spec.cancel === true || attempt >= (spec.attempts ?? 1));
}

/** On a Runtime whose Pods all run on one machine, the number of cores that they share. */
export const sharedCoresAnnotation = "kruntimes.io/shared-cores";
