/**
 * The state of every item of a Batch. Each index is pending, in one active chunk, failed or succeeded. One status write
 * moves an index and records the segment with its result, so an index has exactly one result even if its item ran
 * twice.
 */
import { type IndexSet, sizeOf, span, subtract, unite } from "#util/index-set.ts";
import type { ActiveChunk, StoredLedger } from "../kinds/batch.ts";
import { packIndexes, unpackIndexes } from "./packed-indexes.ts";

export interface Chunk extends Omit<ActiveChunk, "indexes"> {
  readonly indexes: IndexSet;
}

export interface Ledger extends Omit<StoredLedger, "pending" | "failed" | "segments" | "chunks"> {
  readonly pending: IndexSet;
  readonly failed: IndexSet;
  readonly segments: IndexSet;
  readonly chunks: readonly Chunk[];
}

/** The value of `store` for a Batch that does not keep its results. */
export const noStore = "none";

/** Returns the location of the results, or undefined if they are not kept or the location is not recorded. */
export const resultStoreOf = ({ store }: Pick<Ledger, "store">): string | undefined =>
  store === noStore ? undefined : store;

/** Reads a stored ledger. Without one, all items are pending. */
export function readLedger(stored: StoredLedger | undefined, completions: number): Ledger {
  if (stored === undefined)
    return { pending: span(0, completions), failed: [], segments: [], chunks: [], nextChunk: 0 };

  const ledger = {
    ...stored,
    pending: unpackIndexes(stored.pending),
    failed: unpackIndexes(stored.failed),
    segments: unpackIndexes(stored.segments),
    chunks: stored.chunks.map((chunk) => ({ ...chunk, indexes: unpackIndexes(chunk.indexes) })),
  };

  // Stored data: e3f56b6 did not record the store. Finished items without a segment prove that the Batch had none.
  const hadNoStore =
    ledger.store === undefined && ledger.segments.length === 0 && hasFinishedItems(ledger, completions);
  return hadNoStore ? { ...ledger, store: noStore } : ledger;
}

export const writeLedger = (ledger: Ledger): StoredLedger => ({
  ...ledger,
  pending: packIndexes(ledger.pending),
  failed: packIndexes(ledger.failed),
  segments: packIndexes(ledger.segments),
  chunks: ledger.chunks.map((chunk) => ({ ...chunk, indexes: packIndexes(chunk.indexes) })),
});

/** Returns the indexes that have no result yet. */
export const unfinishedOf = ({ pending, chunks }: Ledger): IndexSet =>
  unite(pending, chunks.map(({ indexes }) => indexes).reduce(unite, []));

export const succeededOf = (ledger: Ledger, completions: number): IndexSet =>
  subtract(subtract(span(0, completions), unfinishedOf(ledger)), ledger.failed);

export const hasFinishedItems = (ledger: Ledger, completions: number): boolean =>
  sizeOf(unfinishedOf(ledger)) < completions;
