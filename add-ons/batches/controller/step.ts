/** One pass over a Batch, as a pure function: record the reports, advance the statechart, and assign chunks. */

import { completionsOf, hasBatchEnded, hasItemDirectories, isBatchDone } from "#api/batches/children.ts";
import { type Chunk, type Ledger, readLedger, resultStoreOf, succeededOf, writeLedger } from "#api/batches/ledger.ts";
import { maxChunkDirectories } from "#api/batches/limits.ts";
import { type BatchStatus, maxRangesLength } from "#api/kinds/batch.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Condition } from "#api/meta.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { atCommit, isBranchOrTag } from "#api/sources/git.ts";
import { removeCondition, setCondition } from "#api/status/conditions.ts";
import { withKstatus } from "#api/status/kstatus.ts";
import type { Reason } from "#api/status/reasons.ts";
import type { Decision } from "#kube/reconcile.ts";
import type { ReconcileTimer } from "#kube/reconcile-time.ts";
import { batchMachine, batchStatus, restoreBatch } from "#machines/batch/machine.ts";
import { withHistory } from "#machines/lib/history.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { settle } from "#machines/lib/settle.ts";
import { formatIndexes, sizeOf } from "#util/index-set.ts";
import { jsonEqual } from "#util/json.ts";
import { parseTime } from "#util/time.ts";
import { account, reopen } from "./account.ts";
import { buildChunk, type NewChunk } from "./chunk-run.ts";
import { batchObservers } from "./observe.ts";
import type { ObservedState } from "./observed-state.ts";
import { assignChunks, assignStoreWork, firstChunksOf, parallelismOf, storeWorkOf, timeSliceMs } from "./plan.ts";
import { chooseStore, resultsKept } from "./result-store.ts";

export type Effect =
  | { readonly type: "create"; readonly number: number; readonly run: NewChunk }
  | { readonly type: "cancel" | "delete"; readonly run: Run };

export function step(found: ObservedState, time: ReconcileTimer): Decision<BatchStatus, Effect> {
  const { now } = time;
  const old = found.batch.status ?? batchStatus(restoreBatch(undefined));
  const recorded = account(found, readLedger(old.ledger, completionsOf(found.batch.spec)), now);
  // Once the items of an artifact are listed, the Batch continues as if its spec had that list.
  const listed = { ...found.batch.spec, ...recorded.ledger.listed };
  const commit = commitOf(found);
  const observed = { ...found, batch: { ...found.batch, spec: atCommit(listed, commit) } };
  const { batch, runtime } = observed;
  const accounted = isBatchDone(batch) ? recorded : { ...recorded, ledger: chooseStore(observed, recorded.ledger) };
  const { snapshot, taken } = settle({
    machine: batchMachine,
    snapshot: restoreBatch(withoutWaiting(old)),
    // The end of an attempt and the start of the next are separate writes, which is what the CRD's rule allows.
    observe: (current) =>
      hasBatchEnded(current.value) === hasBatchEnded(old.phase)
        ? nextEvent(batchMachine, current, batchObservers, { ...observed, ...accounted, now })
        : undefined,
  });
  const nextStatus = withHistory("Batch", batch, batchStatus(snapshot), taken, now);
  const before =
    hasBatchEnded(old.phase) && nextStatus.phase === "Running" ? reopen(accounted.ledger) : accounted.ledger;
  let ledger = before;
  const effects: Effect[] = [];
  if (nextStatus.phase === "Running" && runtime !== undefined) {
    const start = parseTime(nextStatus.startTime) ?? now;
    const elapsedMs = now - start;
    const hasRunFor = (ms: number) => time.hasPassed(start + ms);
    const storeWork = storeWorkOf(batch.spec, before);
    const maxSize = hasItemDirectories(batch.spec) ? maxChunkDirectories : undefined;
    // Two chunks that fetch a branch could get different commits.
    const maxChunks = isBranchOrTag(batch.spec.source) ? 1 : firstChunksOf(batch.spec, runtime, before, hasRunFor);
    const parallelism = parallelismOf(batch.spec, runtime, before, hasRunFor);
    ledger = storeWork
      ? assignStoreWork(before, time)
      : assignChunks(before, parallelism, elapsedMs, time, { maxSize, maxChunks });
    const build = buildChunk(batch, runtime, {
      attempt: nextStatus.attempt ?? 1,
      sliceMs: timeSliceMs(before, elapsedMs),
      failed: sizeOf(ledger.failed),
      store: resultStoreOf(ledger),
      protectsTmp: observed.hasContainers && storeWork === undefined,
      combines: storeWork === "Combine" ? ledger : undefined,
      copies: storeWork === "Copy" ? ledger.kept : undefined,
    });
    const create = (chunk: Chunk): Effect => ({ type: "create", number: chunk.number, run: build(chunk) });
    effects.push(...ledger.chunks.slice(before.chunks.length).map(create));
  }

  const status = withKstatus("Batch", report(observed, { ...nextStatus, ...(commit && { commit }) }, ledger, now), now);
  return { changed: !jsonEqual(old, status), status, effects: [...effects, ...cleanUp(observed, nextStatus, ledger)] };
}

/** A Run reports its commit before it runs any item, so the commit is recorded no later than the first result. */
function commitOf({ batch: { status }, runs }: ObservedState): string | undefined {
  const reported = status?.ledger?.chunks.map(({ number }) => runs.get(number)?.status?.commit);
  return status?.commit ?? reported?.find((commit) => commit !== undefined);
}

/** Cancels the chunks that must not run, and deletes the Runs that the ledger no longer needs. */
function cleanUp({ runs }: ObservedState, { phase }: BatchStatus, ledger: Ledger): Effect[] {
  const active = new Set(ledger.chunks.map(({ number }) => number));
  return [...runs].flatMap(([number, run]): Effect[] => {
    if (!active.has(number)) return run.metadata.deletionTimestamp === undefined ? [{ type: "delete", run }] : [];

    const mustEnd = phase === "Stopping" || (phase === "Suspended" && isWaiting(run));
    return mustEnd && run.spec.termination === undefined && !isTerminal(run.status?.phase)
      ? [{ type: "cancel", run }]
      : [];
  });
}

const isWaiting = ({ status }: Run): boolean => (status?.phase ?? "Pending") === "Pending";

const isOpen = ({ phase }: BatchStatus): boolean => phase === "Running" || phase === "Suspended";

/** Each pass derives the reason of an open Batch again. */
function withoutWaiting(status: BatchStatus): BatchStatus {
  const { reason: _reason, message: _message, ...rest } = status;
  return isOpen(status) ? rest : status;
}

/** Explains why an open Batch makes no progress. */
function waiting({ batch, runtime, runs }: ObservedState, status: BatchStatus, ledger: Ledger) {
  const waitReason = (reason: Reason, message: string) => ({ reason, message });
  if (status.phase === "Suspended")
    return waitReason("BatchSuspended", batch.spec.suspend ? "spec.suspend is true" : "its WorkflowRun is suspended");
  if (runtime === undefined) return waitReason("RuntimeNotFound", `Runtime ${batch.spec.runtime} does not exist`);
  if (ledger.problem !== undefined) return waitReason("BackingOff", ledger.problem);

  const active = ledger.chunks.flatMap(({ number }) => runs.get(number) ?? []);
  const { reason, message = "" } = active[0]?.status ?? {};
  return reason !== undefined && active.every(isWaiting) ? { reason, message } : undefined;
}

function report(observed: ObservedState, status: BatchStatus, ledger: Ledger, now: number): BatchStatus {
  const { metadata, spec } = observed.batch;
  const completions = completionsOf(spec);
  const succeeded = succeededOf(ledger, completions);
  return {
    ...status,
    ...(isOpen(status) && waiting(observed, status, ledger)),
    ...(metadata.generation !== undefined && { observedGeneration: metadata.generation }),
    completions,
    succeeded: sizeOf(succeeded),
    failed: sizeOf(ledger.failed),
    active: ledger.chunks.length,
    completedIndexes: formatIndexes(succeeded, maxRangesLength),
    failedIndexes: formatIndexes(ledger.failed, maxRangesLength),
    ledger: writeLedger(ledger),
    conditions: [...conditionsOf(observed, status, ledger, now)],
  };
}

function conditionsOf(observed: ObservedState, status: BatchStatus, ledger: Ledger, now: number): readonly Condition[] {
  const { phase, message = "", conditions: before = [] } = status;
  const kept = resultsKept(observed, ledger);
  const conditions = kept === undefined ? before : setCondition(before, { type: "ResultsKept", ...kept }, now);
  if (hasBatchEnded(phase)) {
    const end = { reason: status.reason as Reason, message };
    const finished = setCondition(conditions, { type: "Finished", status: "True", ...end }, now);
    return setCondition(finished, { type: "Succeeded", status: phase === "Succeeded" ? "True" : "False", ...end }, now);
  }

  return ["Finished", "Succeeded"].reduce<readonly Condition[]>(removeCondition, conditions);
}
