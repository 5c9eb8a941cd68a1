import { firstSegmentOf } from "#api/batches/children.ts";
import { packIndexes } from "#api/batches/packed-indexes.ts";
import type { ChunkReport, ChunkSpec } from "#api/kinds/chunk.ts";
import { sleep } from "#system/ports.ts";
import { exponentialDelay } from "#util/backoff.ts";
import { type IndexSet, setOf, unite } from "#util/index-set.ts";
import type { Segment } from "./batch-results.ts";
import type { ItemDirectories } from "./item-directories.ts";
import type { Item, ItemList } from "./item-list.ts";
import { failure, type ItemEnd, resultLine, withExactOutput, withoutSecrets } from "./item-result.ts";
import { ItemWorker, type WorkerContext } from "./item-worker.ts";
import { ResultBuffer } from "./result-buffer.ts";

export interface ChunkContext extends Omit<WorkerContext, "onReady" | "onItem"> {
  readonly spec: ChunkSpec;
  /** Stores results as the chunk's segment with this position, from 0. Absent if the Runtime has no store. */
  readonly store: ((position: number, segment: Segment) => Promise<void>) | undefined;
  /** Present if each item has a separate working directory. */
  readonly directories?: ItemDirectories | undefined;
  /** Publishes a report while the chunk is still running. */
  checkpoint(report: ChunkReport): Promise<void>;
  /** Ends the background processes of the items, which must exit before the slot is reused. */
  killLeftovers(): Promise<unknown>;
}

interface FinishedItem {
  readonly item: Item;
  readonly end: ItemEnd;
  readonly attempts: number;
}

/**
 * A chunk starts no more items when its results have this size, so that the agent's memory does not depend on the
 * output.
 */
const fullBytes = 4 * 1024 * 1024;
/** An item is slow if it still runs this long after the chunk has stopped starting items. */
const slowMs = 1000;
const firstRetryMs = 100;
const maxRetryMs = 10_000;

/**
 * Runs the items of a chunk until its time slice ends, and then retries the items that failed. Items that it has not
 * started return to the Batch. A report includes an item only after its result is stored.
 */
export class ChunkRunner {
  readonly #context: ChunkContext;
  readonly #stopped = new AbortController();
  #worker: ItemWorker | undefined;
  #round = 0;
  /** The indexes that still need a result from this chunk, although no worker is running them now. */
  readonly #retrying = new Set<number>();
  /** Set by a checkpoint. All other items may already be in another chunk. */
  #held: ReadonlySet<number> | undefined;
  #unsaved = new ResultBuffer();
  /** The items whose results are complete only when their files are stored. */
  #awaitingFiles: FinishedItem[] = [];
  /** The size of all results that are not stored yet. */
  #unsavedBytes = 0;
  /** Whether the chunk has so many results or files that the remaining retries must return to the Batch. */
  #isOverfull = false;
  #failures = 0;
  #hasResult = false;
  #saved: { succeeded: IndexSet; failed: IndexSet; segments: number } = { succeeded: [], failed: [], segments: 0 };
  readonly #startedAt: number;
  #readyAt: number | undefined;
  #finishedAt = 0;

  constructor(context: ChunkContext) {
    this.#context = context;
    this.#startedAt = context.deps.clock.monotonic();
  }

  async run(allItems: ItemList): Promise<ChunkReport> {
    const { deps, spec, program, directories, killLeftovers, signal } = this.#context;
    const items = allItems.filter((item) => {
      const problem = program.reject(item);
      if (problem !== undefined) this.#finish(item, failure("InvalidItem", problem));
      return problem === undefined;
    });
    await directories?.prepare(items);
    const finished = new AbortController();
    const work = async () => {
      await this.#runRound(items);
      while (this.#retrying.size > 0) {
        await sleep(deps.clock, exponentialDelay(++this.#round, firstRetryMs, maxRetryMs), signal);
        const retryItems = items.filter(({ index }) => this.#retrying.has(index));
        await directories?.prepare(retryItems);
        await this.#runRound(retryItems);
        if (this.#isOverfull) this.#retrying.clear();
      }
    };

    await Promise.all([work().finally(() => finished.abort()), this.#supervise(finished.signal)]);
    const killing = killLeftovers();
    // A background process could still change the files.
    if (spec.keepFiles) await killing;

    const [report] = await Promise.all([this.#save([]), killing]);
    return report;
  }

  /** The time slice ends only the first round, because the attempts of an item are counted only in this chunk. */
  async #runRound(items: ItemList): Promise<void> {
    for (let left = items; left.length > 0 && !(this.#round > 0 ? this.#isOverfull : this.#stopped.signal.aborted); ) {
      this.#context.signal.throwIfAborted();
      const onReady = () => {
        this.#readyAt ??= this.#context.deps.clock.monotonic();
      };

      const onItem: WorkerContext["onItem"] = (item, end, isDiskFull) =>
        isDiskFull ? this.#stopForDisk(item, end) : this.#note(item, this.#checked(item, end));
      this.#worker = new ItemWorker(left, { ...this.#context, onReady, onItem });
      left = await this.#worker.run();
    }
  }

  /** Fails an item whose data would be changed when it is stored. */
  #checked(item: Item, ended: ItemEnd): ItemEnd {
    const { spec, masking } = this.#context;
    const end = withoutSecrets(ended, masking);
    return spec.exactOutput ? withExactOutput(item, end, masking) : end;
  }

  #note(item: Item, end: ItemEnd): void {
    if (this.#held?.has(item.index) === false) return;
    if (end.error !== undefined && this.#round < (this.#context.spec.backoffLimitPerIndex ?? 0)) {
      this.#retrying.add(item.index);
    } else if (this.#unsavedBytes > 4 * fullBytes) {
      // The worker has ignored the request to stop. The item has no result, so it runs again in another chunk.
      this.#retrying.delete(item.index);
    } else {
      this.#retrying.delete(item.index);
      this.#finish(item, end);
    }
  }

  /**
   * Ends the chunk, because only that removes its files. Earlier items may have written them, so the item then runs
   * again in another chunk. Each chunk finishes at least one item, so the Batch makes progress.
   */
  #stopForDisk(item: Item, end: ItemEnd): void {
    if (!this.#hasResult && this.#held?.has(item.index) !== false) this.#finish(item, end);

    this.#stopped.abort();
    this.#isOverfull = true;
    this.#retrying.clear();
  }

  #finish(item: Item, ended: ItemEnd): void {
    const { deps, spec, store, masking, directories } = this.#context;
    const input = directories?.inputOf(item.index);
    const end = input === undefined ? ended : { ...ended, input };
    const attempts = this.#round + 1;
    this.#hasResult = true;
    const line = store === undefined ? "" : resultLine(item, end, attempts, masking);
    const hasRun = end.error?.reason !== "InvalidItem";
    if (spec.keepFiles && hasRun) this.#awaitingFiles.push({ item, end, attempts });
    else this.#unsaved.add(item.index, end.error !== undefined, line);

    this.#unsavedBytes += Buffer.byteLength(line) + 1;
    this.#finishedAt = this.#worker?.progressAt ?? deps.clock.monotonic();
    if (end.error !== undefined) this.#failures++;
    if (this.#unsavedBytes > fullBytes || this.#failures > (spec.maxFailed ?? this.#failures)) this.#stopped.abort();
    if (this.#round === 0 || this.#unsavedBytes <= 2 * fullBytes) return;

    this.#isOverfull = true;
    void this.#worker?.stop().catch(() => {}); // the worker's run fails with the same error
  }

  /**
   * Ends the time slice. If a slow item then holds up the chunk, it reports the other items, so that they do not wait.
   */
  async #supervise(finished: AbortSignal): Promise<void> {
    const { deps, spec } = this.#context;
    const { clock } = deps;
    const stoppedOrFinished = AbortSignal.any([finished, this.#stopped.signal]);
    // The slice begins when the program has loaded.
    for (let left = spec.timeSliceMs; left > 0 && !stoppedOrFinished.aborted; ) {
      await sleep(clock, left, stoppedOrFinished);
      left = this.#readyAt === undefined ? spec.timeSliceMs : this.#readyAt + spec.timeSliceMs - clock.monotonic();
    }

    if (finished.aborted) return;

    this.#stopped.abort();
    if (this.#round === 0) await this.#worker?.stop();

    for (let before = this.#worker?.current?.index; ; before = this.#worker?.current?.index) {
      await sleep(clock, slowMs, finished);
      if (finished.aborted) return;
      // While the first round still makes progress, it is not known which item will be its last.
      if (this.#round > 0 || this.#worker?.current?.index === before) break;
    }

    const current = this.#worker?.current;
    this.#held = new Set([...this.#retrying, ...(current ? [current.index] : [])]);
    await this.#context.checkpoint(await this.#save([...this.#held]));
  }

  async #save(held: number[]): Promise<ChunkReport> {
    const { spec, store } = this.#context;
    const results = this.#unsaved;
    const awaitingFiles = this.#awaitingFiles;
    this.#unsaved = new ResultBuffer();
    this.#awaitingFiles = [];
    this.#unsavedBytes = 0;
    if (awaitingFiles.length > 0) await this.#keepFiles(awaitingFiles, results);

    const { succeeded, failed, lines } = results.contents();
    const readyAt = this.#readyAt ?? this.#startedAt;
    const workMs = Math.max(0, Math.round(this.#finishedAt - readyAt));
    let { segments } = this.#saved;
    if (store !== undefined && lines.length > 0) {
      await store(segments++, { attempt: spec.attempt, succeeded, failed, lines });
    }

    this.#saved = {
      succeeded: unite(this.#saved.succeeded, succeeded),
      failed: unite(this.#saved.failed, failed),
      segments,
    };
    return {
      succeeded: packIndexes(this.#saved.succeeded),
      failed: packIndexes(this.#saved.failed),
      held: packIndexes(setOf(held.sort((a, b) => a - b))),
      segments,
      startupMs: Math.round(readyAt - this.#startedAt),
      workMs,
      // Rolling upgrade from 0.6.0: its controller repeats a chunk that lacks this confirmation.
      ...(spec.usesFiles && { usesFiles: true }),
    };
  }

  /** An item whose files do not fit into the segment gets no result, so it runs again in another chunk. */
  async #keepFiles(items: readonly FinishedItem[], results: ResultBuffer): Promise<void> {
    const { spec, directories, masking } = this.#context;
    const finished = items.map(({ item, end }) => ({ index: item.index, hasFailed: end.error !== undefined }));
    const kept = (await directories?.keep(finished, firstSegmentOf(spec.number) + this.#saved.segments)) ?? [];
    for (const [at, { item, end, attempts }] of items.slice(0, kept.length).entries()) {
      const complete = { ...end, ...kept[at] };
      results.add(item.index, complete.error !== undefined, resultLine(item, complete, attempts, masking));
    }
  }
}
