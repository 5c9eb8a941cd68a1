/** The names by which the sweep recognizes the files of a batch job. */
import type { StoredLedger } from "#api/kinds/batch.ts";
import { targetOf } from "#stores/location.ts";

/** Accompanies the combined artifacts. With it, their archive can replace the files of the segments. */
export const indexName = "index";

/** Returns the number of the chunk that stored a combined artifact, or undefined for any other name. */
export function combiningChunkOf(name: string): number | undefined {
  const digits = /^(\d+)\.combined\./.exec(name)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Returns the number of the chunk that stored the artifacts in a ledger, if it has any. */
export function recordedChunkOf({ artifacts: [ref] = [] }: Pick<StoredLedger, "artifacts">): number | undefined {
  return ref && combiningChunkOf(targetOf(ref)?.name ?? "");
}

/** Whether a name in the entry of a Batch is something other than a segment of its results. */
export const isBatchFile = (name: string): boolean => /^\d+\.(?:files$|combined\.)/.test(name);
