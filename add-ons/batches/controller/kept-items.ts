/**
 * Lets the Batch of a job keep the successful items of the same job in a reused run. Only the plan of the Batch's
 * WorkflowRun can name that Batch, so nobody can read the results of another Batch in this way.
 */

import { completionsOf, listedSpec } from "#api/batches/children.ts";
import { type Ledger, noStore, readLedger, succeededOf } from "#api/batches/ledger.ts";
import { packIndexes, unpackIndexes } from "#api/batches/packed-indexes.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { batches } from "#api/resources.ts";
import { keptItemsOf } from "#api/workflows/reuse.ts";
import type { ControllerDeps } from "#controllers/informers.ts";
import { namespaces } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { ChunkFailure } from "#machines/batch/status.ts";
import { subtract, unite } from "#util/index-set.ts";
import { ownerOf } from "#workflows/runs/calls.ts";

export interface EarlierBatch {
  readonly name: string;
  /** Absent if the Batch exists neither in the cluster nor in the archive. */
  readonly batch: Batch | undefined;
}

/** Returns undefined if the Batch keeps no items, or has already recorded them. */
export async function readEarlierBatch(
  { client, archive }: Pick<ControllerDeps, "client" | "archive">,
  { metadata, status }: Batch,
  parent: WorkflowRun | undefined,
): Promise<EarlierBatch | undefined> {
  const kept = keptItemsOf(parent?.status, metadata.labels?.[labels.job] ?? "");
  if (kept === undefined || status?.ledger !== undefined) return undefined;

  const { namespace = "" } = metadata;
  const name = kept.batchName;
  const runUid = parent?.status?.reuse?.uid;
  const live = await ignoreNotFound(client.of(batches).get({ name, namespace }));
  if (live !== undefined && ownerOf(live)?.uid === runUid) return { name, batch: live };
  if (archive === undefined || runUid === undefined) return { name, batch: undefined };

  const namespaceUid = (await client.of(namespaces).get({ name: namespace })).metadata.uid;
  const record = await archive.find(namespaceUid, { kind: "WorkflowRun", uid: runUid });
  return { name, batch: record?.batches.find((each) => each.metadata.name === name) };
}

/** Returns the first ledger of a Batch. Its chunks get new numbers, so that their segments follow the kept segments. */
export function withKeptItems(ledger: Ledger, earlier: Batch): Ledger {
  const completions = completionsOf(listedSpec(earlier));
  const before = readLedger(earlier.status?.ledger, completions);
  const kept = {
    batchUid: earlier.metadata.uid,
    segments: packIndexes(before.segments),
    succeeded: packIndexes(succeededOf(before, completions)),
  };

  const next = { ...ledger, nextChunk: before.nextChunk, kept };
  // Without a store, there are no results to copy, and the Batch cannot have the results of all items.
  return before.store === noStore ? recordKeptItems({ ...next, store: noStore }) : next;
}

/** Counts the kept items as successful. */
export function recordKeptItems({ kept, ...ledger }: Ledger): Ledger {
  return {
    ...ledger,
    pending: subtract(ledger.pending, unpackIndexes(kept?.succeeded)),
    segments: unite(ledger.segments, unpackIndexes(kept?.segments)),
  };
}

/** The Batch fails, because the user did not want the kept items to run again. */
export const lostBatchFailure = ({ name }: EarlierBatch): ChunkFailure => ({
  message: `cannot keep the items of Batch ${name}, because it was deleted; start a run without --keep`,
  reason: "",
  isInvalid: true,
  inARow: 0,
});
