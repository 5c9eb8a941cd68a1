/**
 * Divides the pending items into chunks. A chunk costs about six API writes, so its size follows from the measured
 * duration of an item. A wrong estimate is cheap, because a chunk returns the items that it has not started when its
 * time slice ends.
 */

import { completionsOf, sharedCoresAnnotation } from "#api/batches/children.ts";
import { type Chunk, type Ledger, unfinishedOf } from "#api/batches/ledger.ts";
import { maxChunkItems, maxParallelism } from "#api/batches/limits.ts";
import type { BatchSpec } from "#api/kinds/batch.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { requestsOf } from "#api/runs/spec.ts";
import { hasSizes, sizeFor, templateSize } from "#api/runtimes/sizes.ts";
import { replicasOf, sizingOf } from "#api/runtimes/spec.ts";
import type { ReconcileTime, ReconcileTimer } from "#kube/reconcile-time.ts";
import { lowest, sizeOf, subtract } from "#util/index-set.ts";
import { parseTime, timestamp } from "#util/time.ts";

/** Slices start short, so that the first results arrive early. */
const minSliceMs = 500;
/** The longest slice is how long another user can wait for a slot. */
const maxSliceMs = 8000;
/** A program that loads slowly gets longer slices, up to this limit, so that it spends a tenth of its time loading. */
const maxLoadingSliceMs = 300_000;
/** A slice is this many times as long as the Batch has run so far. */
const sliceGrowth = 4;
/** Less work than a tenth of the Batch's time so far, within these limits, is not worth dividing further. */
const minTailMs = 250;
const maxTailMs = 1000;
/** The size of a chunk before any item has been measured. */
const firstChunkItems = 256;
/**
 * A small Batch starts with one chunk, and waits this long for its report. If the items are fast, more chunks would
 * cost more time than they save.
 */
const probeMs = 200;
/** A command that is faster than this spends most of its time on the CPU, to start its process. */
const shortCommandMicroseconds = 10_000;
/** By this time, the first chunks have reported their items, unless the items are slow. */
const firstReportMs = 1500;

/** A Batch that finishes within this time gains nothing from a new Pod. */
const podStartMs = 3000;
/** A longer Batch creates chunks for this many Pods beyond the ready Pods. */
const extraPods = 8;

const clamp = (value: number, min: number, max: number) => Math.max(min, Math.min(max, value));

export function parallelismOf(
  spec: BatchSpec,
  runtime: Runtime,
  ledger: Ledger,
  hasRunFor: (ms: number) => boolean,
): number {
  const slots = slotsPerPod(spec, runtime) * usablePods(runtime, hasRunFor);
  const limit = coreLimit(spec, runtime);
  const isLimited = limit !== undefined && hasShortCommands(spec, ledger, hasRunFor);
  return spec.parallelism ?? clamp(isLimited ? Math.min(limit, slots) : slots, 1, maxParallelism);
}

/**
 * Returns how many chunks can be active until the first report shows whether more Pods would help. The chunks keep
 * their size, so slow items remain for the later chunks.
 */
export function firstChunksOf(
  spec: BatchSpec,
  runtime: Runtime,
  { itemMicroseconds }: Ledger,
  hasRunFor: (ms: number) => boolean,
): number | undefined {
  const limit = coreLimit(spec, runtime);
  if (limit === undefined || spec.parallelism !== undefined || itemMicroseconds !== undefined) return undefined;
  return hasRunFor(firstReportMs) ? undefined : limit;
}

/** A larger Pod fits one chunk. */
function slotsPerPod(spec: BatchSpec, runtime: Runtime): number {
  const sizing = sizingOf(runtime.spec);
  return sizeFor(requestsOf(spec) ?? {}, sizing) === templateSize ? (sizing.capacity.runs ?? 1) : 1;
}

/** If Pods share their cores, more chunks than this would only take CPU time from short items. */
function coreLimit(spec: BatchSpec, runtime: Runtime): number | undefined {
  const cores = Number(runtime.metadata.annotations?.[sharedCoresAnnotation]);
  return Number.isInteger(cores) ? Math.max(cores, slotsPerPod(spec, runtime)) : undefined;
}

/**
 * A pool with `autoscaling.maxResources` can have many more Pods than a Batch needs. Chunks for all of them would be
 * tiny, so a Batch starts with the Pods that are ready, and asks for a few more at a time if it lasts.
 */
function usablePods({ spec, status }: Runtime, hasRunFor: (ms: number) => boolean): number {
  const maxPods = spec.autoscaling?.maxReplicas ?? replicasOf(spec);
  if (!hasSizes(spec)) return maxPods;

  const added = hasRunFor(podStartMs) ? extraPods : 0;
  return clamp((status?.readyReplicas ?? 0) + added, 1, maxPods);
}

/** Until the first report, the commands of a large Batch are assumed to be short. */
function hasShortCommands(spec: BatchSpec, { itemMicroseconds }: Ledger, hasRunFor: (ms: number) => boolean): boolean {
  if (spec.handler !== undefined) return false;
  if (itemMicroseconds !== undefined) return itemMicroseconds < shortCommandMicroseconds;
  return completionsOf(spec) > firstChunkItems && !hasRunFor(firstReportMs);
}

export function timeSliceMs({ startupMs = 0 }: Ledger, elapsedMs: number): number {
  const grownMs = clamp(sliceGrowth * elapsedMs, minSliceMs, maxSliceMs);
  return Math.round(Math.max(grownMs, Math.min(10 * startupMs, maxLoadingSliceMs)));
}

/**
 * Returns the work that is due instead of items. A chunk without items does it, because the controller cannot read the
 * store.
 */
export function storeWorkOf({ items, combine }: BatchSpec, ledger: Ledger): "List" | "Copy" | "Combine" | undefined {
  if (items?.artifact !== undefined && ledger.listed === undefined) return "List";
  if (ledger.kept !== undefined) return "Copy";
  return combine && ledger.artifacts === undefined && unfinishedOf(ledger).length === 0 ? "Combine" : undefined;
}

/** Returns the ledger with a chunk that has no items, once no other chunk is active. */
export function assignStoreWork(ledger: Ledger, { hasPassed }: ReconcileTime): Ledger {
  const { chunks, nextChunk, failures, retryTime } = ledger;
  if (chunks.length > 0 || !hasPassed(parseTime(retryTime) ?? 0)) return ledger;

  const chunk = { number: nextChunk, indexes: [], ...(failures !== undefined && { failures }) };
  return { ...ledger, nextChunk: nextChunk + 1, chunks: [chunk] };
}

interface ChunkLimits {
  /** The number of items in a chunk. */
  readonly maxSize?: number | undefined;
  /** The number of active chunks, if it is temporarily lower than the parallelism. */
  readonly maxChunks?: number | undefined;
}

/** Returns the ledger with new chunks for the free share of the parallelism. */
export function assignChunks(
  ledger: Ledger,
  parallelism: number,
  elapsedMs: number,
  { now, hasPassed, wakeAt }: ReconcileTimer,
  { maxSize = maxChunkItems, maxChunks = parallelism }: ChunkLimits = {},
): Ledger {
  if (!hasPassed(parseTime(ledger.retryTime) ?? 0)) return ledger;

  const { failures, chunks } = ledger;
  let { pending, nextChunk } = ledger;
  const size = Math.min(maxSize, chunkSize(ledger, parallelism, elapsedMs));
  const added: Chunk[] = [];
  const isProbe = nextChunk === 0 && parallelism > 1 && sizeOf(pending) <= firstChunkItems;
  while (chunks.length + added.length < (isProbe ? 1 : Math.min(maxChunks, parallelism)) && pending.length > 0) {
    const indexes = lowest(pending, size);
    pending = subtract(pending, indexes);
    added.push({ number: nextChunk++, indexes, ...(failures !== undefined && { failures }) });
  }

  if (isProbe) wakeAt(now + probeMs);

  const wait = isProbe && { retryTime: timestamp(now + probeMs) };
  return { ...ledger, ...wait, pending, nextChunk, chunks: [...chunks, ...added] };
}

function chunkSize(ledger: Ledger, parallelism: number, elapsedMs: number): number {
  const { pending, itemMicroseconds, failures = 0 } = ledger;
  // Chunks shrink towards the end of the Batch, so that they all finish at about the same time.
  const share = Math.ceil(sizeOf(pending) / parallelism);
  const itemsIn = (ms: number) => Math.floor((1000 * ms) / Math.max(1, itemMicroseconds ?? 0));
  const size =
    itemMicroseconds === undefined
      ? Math.min(share, firstChunkItems)
      : clamp(share, itemsIn(clamp(elapsedMs / 10, minTailMs, maxTailMs)), itemsIn(timeSliceMs(ledger, elapsedMs)));
  // Smaller chunks separate an item that destroys its Pod from the other items.
  return clamp(Math.floor(size / 8 ** Math.max(0, failures - 1)), 1, maxChunkItems);
}
