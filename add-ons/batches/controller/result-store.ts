/**
 * All results of a Batch must be in one artifact store, although its Runtime can change. The ledger therefore records
 * the store, and the scheduler assigns chunks only to Pods that have it.
 */

import { describeStore } from "#api/artifacts/store-location.ts";
import { completionsOf } from "#api/batches/children.ts";
import { hasFinishedItems, type Ledger, noStore, unfinishedOf } from "#api/batches/ledger.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { ObservedState } from "./observed-state.ts";

export const storeOf = ({ spec }: Runtime): string => describeStore(spec.artifactStore) ?? noStore;

/** Records the store. A Batch follows a change of its Runtime's store only while no item is running or finished. */
export function chooseStore({ batch, runtime, runs }: ObservedState, ledger: Ledger): Ledger {
  if (runtime === undefined || ledger.store === storeOf(runtime)) return ledger;
  if (ledger.store === undefined) return { ...ledger, store: storeOf(runtime) };

  const hasResults = hasFinishedItems(ledger, completionsOf(batch.spec));
  const isRunning = ledger.chunks.some(({ number }) => (runs.get(number)?.status?.phase ?? "Pending") !== "Pending");
  if (hasResults || isRunning) return ledger;
  return { ...ledger, store: storeOf(runtime), pending: unfinishedOf(ledger), chunks: [] };
}

/** Returns the condition ResultsKept, or undefined if it is not known. */
export function resultsKept({ runtime }: ObservedState, { store }: Ledger) {
  if (runtime === undefined || store === undefined) return undefined;

  const { name } = runtime.metadata;
  if (store === noStore) {
    const message = `Runtime ${name} had no artifact store when the Batch started, so results are not kept`;
    return { status: "False", reason: "NoResultStore", message } as const;
  }

  if (store !== storeOf(runtime)) {
    const message = `the results are in ${store}, which is no longer the artifact store of Runtime ${name}; restore its spec.artifactStore, or create a new Batch`;
    return { status: "False", reason: "ResultStoreChanged", message } as const;
  }

  const message = `results are kept in the artifact store of Runtime ${name}`;
  return { status: "True", reason: "ResultsStored", message } as const;
}
