import { createGzip } from "node:zlib";
import type { Printable } from "#api/log-lines.ts";
import type { BasePorts } from "#kube/ports.ts";
import type { LogSpool, OpenedLog } from "#runtime/logs/spool.ts";
import { isRetryable, type LogStore, type LogTarget, type StoredRun } from "#stores/port.ts";
import { through } from "#stores/streams.ts";
import { retryTransient } from "../retry.ts";
import { Semaphore } from "../semaphore.ts";

export interface KeeperDeps extends BasePorts {
  readonly spool: LogSpool;
  readonly store: LogStore;
  /** The storage budget for the namespace's compressed logs. */
  readonly budgetBytes: number;
  /** Whether to store empty logs too. Once a Pod is deleted, only a stored log shows that a Run printed nothing. */
  readonly keepsEmpty?: boolean;
}

/** The number of concurrent log uploads. This is separate from artifact uploads, which Runs wait for. */
const uploads = 4;
/** How long a log waits for its store, in milliseconds. This bounds the spool when the store is down or slower than the Runs. */
const uploadTimeoutMs = 600_000;

const hourOf = ({ modifiedAt }: StoredRun): number => Math.floor(modifiedAt / 3_600_000);

/**
 * Stores the logs of attempts and reads them back. A log is uploaded after the attempt's end is written, so no Run waits for it.
 */
export class LogKeeper {
  readonly #deps: KeeperDeps;
  readonly #uploads = new Semaphore(uploads);
  readonly #inFlight = new Set<Promise<void>>();
  /** The UIDs of the Runs whose log is stored even if it is empty. */
  readonly #required = new Set<string>();
  #isSpoolFailing = false;

  constructor(deps: KeeperDeps) {
    this.#deps = deps;
  }

  /** Receives the agent's output, which is the masked records of one attempt and their lines. */
  readonly copy = ([first]: readonly Printable[], lines: readonly Uint8Array[]): void => {
    if (first === undefined) return;
    const { spool, logger, keepsEmpty } = this.#deps;
    const target = { runUid: first.run, attempt: first.attempt };
    const printedNothing = "last" in first && !spool.has(target);
    if (printedNothing && !keepsEmpty && !this.#required.has(first.run)) return;
    try {
      spool.append(target, Buffer.concat(lines));
      this.#isSpoolFailing = false;
    } catch (error) {
      // Readers detect the gap from the record numbers.
      if (!this.#isSpoolFailing)
        logger.warn("could not buffer log records for the artifact store", { ...target, error });
      this.#isSpoolFailing = true;
    }
  };

  /** Makes `keep` store the log of a Run's current attempt even if it is empty. */
  keepEvenIfEmpty(runUid: string): void {
    this.#required.add(runUid);
  }

  /** Stores the log of a finished attempt in the background. */
  keep(target: LogTarget, signal: AbortSignal): void {
    this.#required.delete(target.runUid);
    if (!this.#deps.spool.has(target)) return;
    const work = this.#store(target, signal)
      .catch((error: unknown) =>
        this.#deps.logger.warn("could not store a log; it will be lost when this Pod is deleted", { ...target, error }),
      )
      .finally(() => this.#inFlight.delete(work));
    this.#inFlight.add(work);
  }

  /** Stores the logs that the previous agent left. */
  keepLeft(isAtWork: (target: LogTarget) => boolean, signal: AbortSignal): void {
    for (const target of this.#deps.spool.targets) if (!isAtWork(target)) this.keep(target, signal);
  }

  /** Resolves when all started uploads have finished or been abandoned. */
  async settled(): Promise<void> {
    await Promise.all(this.#inFlight);
  }

  /** The log of an attempt, compressed with gzip. @throws as {@link LogStore.open} does */
  async open(target: LogTarget): Promise<OpenedLog> {
    const { spool, store } = this.#deps;
    if (!spool.has(target)) return store.open(target);
    const { read, close } = spool.open(target);
    return { read: () => through(read(), createGzip({ level: 1 })), close };
  }

  /**
   * Removes the logs of the oldest Runs until the rest is within the budget. With an archive, there can be too many logs to sort in
   * memory, so the first listing finds the hour in which the budget runs out, and only the logs of that hour are sorted.
   */
  async sweep(signal: AbortSignal): Promise<void> {
    const { store, budgetBytes } = this.#deps;
    const bytesByHour = new Map<number, number>();
    for await (const log of store.list())
      bytesByHour.set(hourOf(log), (bytesByHour.get(hourOf(log)) ?? 0) + log.sizeBytes);
    let remainingBytes = budgetBytes;
    for (const [hour, bytes] of [...bytesByHour].sort(([a], [b]) => b - a)) {
      if (bytes > remainingBytes) return this.#trim(hour, remainingBytes, signal);
      remainingBytes -= bytes;
    }
  }

  /** Removes the logs from before `hour`, and keeps the newest `keptBytes` of that hour. */
  async #trim(hour: number, keptBytes: number, signal: AbortSignal): Promise<void> {
    const { store } = this.#deps;
    const ofHour: (StoredRun & { readonly sizeBytes: number })[] = [];
    for await (const log of store.list()) {
      signal.throwIfAborted();
      if (hourOf(log) < hour) await store.delete(log.runUid);
      else if (hourOf(log) === hour) ofHour.push(log);
    }
    let remainingBytes = keptBytes;
    for (const { runUid, sizeBytes } of ofHour.sort((a, b) => b.modifiedAt - a.modifiedAt)) {
      signal.throwIfAborted();
      remainingBytes -= sizeBytes;
      if (remainingBytes < 0) await store.delete(runUid);
    }
  }

  async #store(target: LogTarget, life: AbortSignal): Promise<void> {
    const { clock, random, spool, store, budgetBytes } = this.#deps;
    const late = new AbortController();
    const cancel = clock.after(uploadTimeoutMs, () =>
      late.abort(new Error("the upload to the store did not finish within ten minutes")),
    );
    const signal = AbortSignal.any([life, late.signal]);
    const put = async () => {
      const log = await this.open(target);
      await store.put(target, log.read(), { maxBytes: budgetBytes, signal }).finally(() => log.close());
    };
    try {
      const retryOptions = { clock, random, signal, isTransient: isRetryable, baseMs: 200, maxMs: 10_000 };
      await this.#uploads.run(() => retryTransient(put, retryOptions), signal);
    } finally {
      cancel();
      if (!life.aborted) await spool.remove(target);
    }
  }
}
