import { readResults } from "#add-ons/batches/agent/read-results.ts";
import { completionsOf, hasBatchEnded, isBatchDone, linesOf, listedSpec } from "#api/batches/children.ts";
import { readLedger, succeededOf, unfinishedOf } from "#api/batches/ledger.ts";
import type { ItemResult, ResultsQuery } from "#api/gateway/batches.ts";
import type { Batch } from "#api/kinds/batch.ts";
import { batches, runs, runtimes } from "#api/resources.ts";
import { findCondition } from "#api/status/conditions.ts";
import type { ArtifactStore } from "#stores/port.ts";
import { indexesOf, sizeOf, span, subtract } from "#util/index-set.ts";
import { resourceOf, type SimulatedCluster } from "../cluster.ts";
import { failsAlways } from "../item-worker.ts";
import type { Report, Rule } from "./rule.ts";

const ledgerOf = (batch: Batch) => readLedger(batch.status?.ledger, completionsOf(listedSpec(batch)));

/** Every index is in exactly one state, and a recorded success is never taken back. */
export function batchRules(report: Report): Rule {
  return {
    change({ resource, object, previous }) {
      if (resource !== resourceOf(batches) || previous === undefined) return;

      const batch = object as unknown as Batch;
      const old = previous as unknown as Batch;
      const ledger = ledgerOf(batch);
      const completions = completionsOf(listedSpec(batch));
      const succeeded = succeededOf(ledger, completions);
      const states = [ledger.pending, ledger.failed, succeeded, ...ledger.chunks.map(({ indexes }) => indexes)];
      const phase = batch.status?.phase;
      const rules = {
        "every index is in exactly one state": states.reduce((sum, set) => sum + sizeOf(set), 0) === completions,
        "a success is final":
          subtract(succeededOf(ledgerOf(old), completionsOf(listedSpec(old))), succeeded).length === 0,
        "only a retry forgets a failure":
          subtract(ledgerOf(old).failed, ledger.failed).length === 0 || old.status?.attempt !== batch.status?.attempt,
        "a Batch ends after its chunks": !hasBatchEnded(phase) || ledger.chunks.length === 0,
        "Succeeded means that every item succeeded": phase !== "Succeeded" || sizeOf(succeeded) === completions,
        "a Batch keeps to its parallelism":
          ledger.chunks.length <= (batch.spec.parallelism ?? Number.POSITIVE_INFINITY),
      };
      for (const [rule, holds] of Object.entries(rules)) {
        if (!holds) report(rule, `Batch ${batch.metadata.name}`, JSON.stringify(batch.status?.ledger));
      }
    },
  };
}

/**
 * Returns what is still in progress. When nothing is, it also checks that each finished index has exactly one, correct
 * result.
 */
export async function unsettledBatches(
  cluster: SimulatedCluster,
  storeIn: (claim: string) => ArtifactStore,
): Promise<string[]> {
  const open = [...cluster.objects(batches).filter((batch) => !isBatchDone(batch)), ...cluster.objects(runs)];
  if (open.length > 0) return open.map(({ kind, metadata, status }) => `${kind} ${metadata.name} is ${status?.phase}`);

  for (const batch of cluster.objects(batches)) {
    const ledger = ledgerOf(batch);
    const items = linesOf(batch.spec.items?.inline ?? "");
    const finished = subtract(span(0, items.length), unfinishedOf(ledger));
    const expected = [...indexesOf(finished)].map((index) => [index, String(index), failsAlways(items[index] ?? "")]);
    const failed = [...indexesOf(finished)].filter((index) => failsAlways(items[index] ?? ""));
    if (failed.join() !== [...indexesOf(ledger.failed)].join()) {
      cluster.report("the status lists the items that failed", `Batch ${batch.metadata.name}`, failed.join());
    }

    const claim = /^claim (.+)/.exec(ledger.store ?? "")?.[1];
    const current = cluster.object(runtimes, batch.spec.runtime)?.spec.artifactStore?.filesystem?.volumeClaimName;
    const isKept = findCondition(batch.status?.conditions, "ResultsKept")?.status === "True";
    if (isKept !== (claim !== undefined && claim === current)) {
      return [`ResultsKept of Batch ${batch.metadata.name} is ${isKept}, but its store is ${ledger.store}`];
    }

    if (claim === undefined) continue;

    const store = storeIn(claim);
    for (const order of ["index", "finished"] as const) {
      const results = await resultsOf(batch, order, store);
      if (order === "finished") results.sort((a, b) => a.index - b.index);

      const found = JSON.stringify(results.map(({ index, stdout, error }) => [index, stdout, error !== undefined]));
      if (found !== JSON.stringify(expected)) {
        cluster.report("each finished index has exactly one result", `Batch ${batch.metadata.name} by ${order}`, found);
      }
    }
  }

  return [];
}

async function resultsOf({ metadata, spec, status }: Batch, order: "index" | "finished", store: ArtifactStore) {
  const batch = {
    uid: metadata.uid,
    attempt: status?.attempt ?? 1,
    completions: completionsOf(spec),
    ledger: status?.ledger,
  };
  const results: ItemResult[] = [];
  for (let query: ResultsQuery = { order }; ; ) {
    const page = await readResults(store, { ...batch, hasEnded: true, query }, { monotonic: () => 0 });
    results.push(...linesOf(page.results).map((line) => JSON.parse(line)));
    if (page.done) return results;

    query = { order, cursor: page.cursor };
  }
}
