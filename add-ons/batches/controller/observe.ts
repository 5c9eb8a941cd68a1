import { completionsOf } from "#api/batches/children.ts";
import type { batchMachine } from "#machines/batch/machine.ts";
import type { Observers } from "#machines/lib/observe.ts";
import { sizeOf } from "#util/index-set.ts";
import type { Accounted } from "./account.ts";
import type { ObservedState } from "./observed-state.ts";
import { storeWorkOf } from "./plan.ts";
import { resultsKept } from "./result-store.ts";

const defaultBackoffLimit = 6;

export const batchObservers: Observers<typeof batchMachine, ObservedState & Accounted & { readonly now: number }> = {
  CREATED: ({ now }) => ({ now }),
  ITEMS_SEEN: ({ batch, ledger, now }) => ({
    total: completionsOf(batch.spec),
    pending: sizeOf(ledger.pending),
    failed: sizeOf(ledger.failed),
    activeChunks: ledger.chunks.length,
    storeWork: storeWorkOf(batch.spec, ledger),
    now,
  }),
  CANCELLED: ({ batch, workflow }) => {
    if (batch.spec.cancel) return { message: "cancelled by user" };
    return workflow?.cancel ? { message: "its WorkflowRun is stopping" } : undefined;
  },
  STORE_CHANGED: (observed) => {
    const kept = resultsKept(observed, observed.ledger);
    return kept?.reason === "ResultStoreChanged" ? { message: kept.message } : undefined;
  },
  CHUNKS_FAILED: ({ batch, failures }) =>
    failures.length === 0 ? undefined : { failures, backoffLimit: batch.spec.backoffLimit ?? defaultBackoffLimit },
  FAILURES_SEEN: ({ batch, ledger }) => {
    const { maxFailedIndexes } = batch.spec;
    return maxFailedIndexes === undefined ? undefined : { failed: sizeOf(ledger.failed), maxFailedIndexes };
  },
  SPEC_SEEN: ({ batch: { spec }, workflow, now }) => ({
    cancel: Boolean(spec.cancel || workflow?.cancel),
    suspend: Boolean(spec.suspend || workflow?.suspend),
    attempts: Math.max(spec.attempts ?? 1, workflow?.attempts ?? 1),
    now,
  }),
};
