/** Records in the ledger what the chunks have reported. Recording the same report again changes nothing. */

import { completionsOf, firstSegmentOf, listedSpec } from "#api/batches/children.ts";
import { type Chunk, hasFinishedItems, type Ledger } from "#api/batches/ledger.ts";
import { unpackIndexes } from "#api/batches/packed-indexes.ts";
import type { ChunkReport } from "#api/kinds/chunk.ts";
import { readsField, uniteConfigMaps, uniteInstallations, uniteSources } from "#api/runs/reads.ts";
import { isTerminal } from "#api/runs/spec.ts";
import type { ChunkFailure } from "#machines/batch/status.ts";
import { exponentialDelay } from "#util/backoff.ts";
import { intersect, sizeOf, span, subtract, unite } from "#util/index-set.ts";
import { clip } from "#util/text.ts";
import { timestamp } from "#util/time.ts";
import { lostBatchFailure, recordKeptItems, withKeptItems } from "./kept-items.ts";
import type { ObservedState } from "./observed-state.ts";

const maxBackoffMs = 60_000;

export interface Accounted {
  readonly ledger: Ledger;
  readonly failures: readonly ChunkFailure[];
}

export function account({ batch, runs, absent, earlier }: ObservedState, before: Ledger, now: number): Accounted {
  if (earlier?.batch !== undefined) return { ledger: withKeptItems(before, earlier.batch), failures: [] };
  if (earlier !== undefined) return { ledger: before, failures: [lostBatchFailure(earlier)] };

  let ledger: Ledger = { ...before, chunks: [] };
  const failures: ChunkFailure[] = [];
  let hasResults = hasFinishedItems(before, completionsOf(listedSpec(batch)));
  for (const old of before.chunks) {
    const run = runs.get(old.number);
    const { phase, reason = "", message, chunk: report } = run?.status ?? {};
    const absence = absent.get(old.number);
    let chunk = old;
    if (report !== undefined) {
      if (addsResults(chunk, report)) [ledger, hasResults] = [withReads(ledger, report, hasResults), true];
      [ledger, chunk] = record(ledger, chunk, report);
    }

    if (absence === undefined && !isTerminal(phase)) {
      ledger = { ...ledger, chunks: [...ledger.chunks, chunk] };
      continue;
    }

    ledger = { ...ledger, pending: unite(ledger.pending, chunk.indexes) };
    if ((phase === "Succeeded" && report !== undefined) || phase === "Cancelled") continue;

    const end = phase === "Succeeded" ? "did not report its items" : `failed (${reason}): ${message}`;
    const problem = clip(absence?.message ?? `Run ${run?.metadata.name} ${end}`);
    ledger = backOff(ledger, chunk, problem, now);
    // As in a Job, a Run that cannot be created, for example because of a quota, does not count against the limit.
    const inARow = run === undefined ? 0 : (ledger.failures ?? 0);
    failures.push({ message: problem, reason, isInvalid: absence?.isFinal === true, inARow });
  }

  return { ledger, failures };
}

function addsResults({ indexes }: Chunk, { copied, succeeded, failed }: ChunkReport): boolean {
  return copied === true || intersect(indexes, unite(unpackIndexes(succeeded), unpackIndexes(failed))).length > 0;
}

/** One result without a record, such as a kept result, leaves the whole Batch without a record. */
function withReads({ reads: before, ...ledger }: Ledger, { reads }: ChunkReport, hasResults: boolean): Ledger {
  const records = hasResults ? [before, reads] : [reads];
  const source = uniteSources(records.map((record) => record?.source));
  const configMaps = uniteConfigMaps(records.map((record) => record?.configMaps));
  return { ...ledger, ...readsField(source, configMaps, uniteInstallations(records)) };
}

/** Moves the finished items out of a chunk, and makes the items that it will not start pending again. */
function record(ledger: Ledger, chunk: Chunk, report: ChunkReport): [Ledger, Chunk] {
  const { listed, copied, artifacts } = report;
  if (copied) return [recordKeptItems(recovered(ledger)), chunk];
  if (artifacts !== undefined) return [{ ...recovered(ledger), artifacts }, chunk];
  if (listed !== undefined) return [{ ...recovered(ledger), listed, pending: span(0, listed.completions) }, chunk];

  const succeeded = unpackIndexes(report.succeeded);
  const failed = unpackIndexes(report.failed);
  const reported = unite(succeeded, failed);
  const unfinished = subtract(chunk.indexes, reported);
  const indexes = intersect(unfinished, unpackIndexes(report.held));
  const first = firstSegmentOf(chunk.number);
  const updatedLedger = {
    ...ledger,
    pending: unite(ledger.pending, subtract(unfinished, indexes)),
    failed: unite(ledger.failed, intersect(failed, chunk.indexes)),
    segments: unite(ledger.segments, span(first, first + report.segments)),
  };
  if (sizeOf(unfinished) === sizeOf(chunk.indexes)) return [updatedLedger, { ...chunk, indexes }];

  const itemMicroseconds = Math.ceil((1000 * report.workMs) / sizeOf(reported));
  return [
    { ...recovered(updatedLedger), itemMicroseconds, startupMs: report.startupMs },
    { ...chunk, indexes },
  ];
}

const recovered = ({ failures: _failures, retryTime: _time, problem: _problem, ...rest }: Ledger): Ledger => rest;

/** Chunks that were created together count as one failure, because the loss of one node can end many of them. */
function backOff(ledger: Ledger, chunk: Chunk, problem: string, now: number): Ledger {
  const { failures = 0 } = ledger;
  if ((chunk.failures ?? 0) < failures) return ledger;

  const delayMs = failures === 0 ? 0 : exponentialDelay(failures, 1000, maxBackoffMs);
  return { ...ledger, failures: failures + 1, retryTime: timestamp(now + delayMs), problem };
}

/** Makes the failed items pending again, for the next attempt of the Batch. */
export function reopen({ pending, failed, segments, chunks, nextChunk, store, listed, kept, reads }: Ledger): Ledger {
  return {
    pending: unite(pending, failed),
    failed: [],
    segments,
    chunks,
    nextChunk,
    ...(store !== undefined && { store }),
    ...(listed && { listed }),
    ...(kept && { kept }),
    ...(reads && { reads }),
  };
}
