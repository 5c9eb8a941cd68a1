import { createGzip, gzipSync } from "node:zlib";
import type { Printable } from "#api/logs/lines.ts";
import { type LogSpool, logKey, type OpenedLog } from "#runtime/logs/spool.ts";
import { ArtifactMissingError, isRetryable, type LogStore, type LogTarget } from "#stores/port.ts";
import { only, through } from "#stores/streams.ts";
import type { BasePorts } from "#system/ports.ts";
import { Semaphore } from "#util/semaphore.ts";
import { retryTransient } from "../retry.ts";
import { type Reclaim, withReclaim } from "../storage/reclaimer.ts";
import { Checkpoints } from "./checkpoints.ts";
import type { LogUsage } from "./log-usage.ts";

export interface KeeperDeps extends BasePorts {
  readonly spool: LogSpool;
  /** Without a store, logs stay in the spool, which protects them from the rotation of the Pod's log. */
  readonly store: LogStore | undefined;
  /** The storage budget for the namespace's compressed logs. */
  readonly budgetBytes: number;
  /** Whether to store empty logs too. Once a Pod is deleted, only a stored log shows that a Run printed nothing. */
  readonly keepsEmpty?: boolean;
}

/** The number of concurrent log uploads. This is separate from artifact uploads, which Runs wait for. */
const uploads = 4;
/**
 * How long a log waits for its store, in milliseconds. This bounds the spool when the store is down or slower than the
 * Runs.
 */
const uploadTimeoutMs = 600_000;
/** The space in the spool for finished logs that are not stored. Beyond it, the oldest logs are removed. */
const maxUnstoredBytes = 80 * 1024 * 1024;
/** A small log counts as this size, which limits the number of files. */
const minUnstoredBytes = 64 * 1024;
/** Up to this size, reading and compressing a log costs less than setting up the streams for it. */
const maxShortBytes = 16 * 1024;

/**
 * Stores the logs of attempts and reads them back. All uploads run in the background, so no Run waits for them.
 */
export class LogKeeper {
  readonly #deps: KeeperDeps;
  readonly #uploads = new Semaphore(uploads);
  readonly #inFlight = new Set<Promise<void>>();
  /** The UIDs of the Runs whose log is stored even if it is empty. */
  readonly #required = new Set<string>();
  readonly #checkpoints: Checkpoints;
  /** The finished logs that only the spool has, oldest first. */
  readonly #unstored = new Map<string, { readonly target: LogTarget; readonly bytes: number }>();
  #unstoredBytes = 0;
  #isSpoolFailing = false;
  #reclaim: Reclaim | undefined;

  constructor(deps: KeeperDeps) {
    this.#deps = deps;
    this.#checkpoints = new Checkpoints({ ...deps, upload: (target, signal) => this.#upload(target, signal) });
  }

  /** Lets uploads sweep a full store. The sweep also trims logs, so it is created after this keeper. */
  setReclaim(reclaim: Reclaim | undefined): void {
    this.#reclaim = reclaim;
  }

  /** Receives the agent's output, which is the masked records of one attempt and their lines. */
  readonly copy = ([first]: readonly Printable[], lines: readonly Uint8Array[]): void => {
    if (first === undefined) return;

    const { spool, store, logger, keepsEmpty } = this.#deps;
    const target = { runUid: first.run, attempt: first.attempt };
    // A function that was killed can print after its log was stored. A copy of only those lines would replace that log.
    if (first.seq > 1 && !spool.has(target)) return;

    const printedNothing = "last" in first && !spool.has(target);
    if (printedNothing && !keepsEmpty && !this.#required.has(first.run)) return;

    try {
      spool.append(target, lines);
      if (store !== undefined) this.#checkpoints.noteOutput(target);

      this.#isSpoolFailing = false;
    } catch (error) {
      // Readers detect the gap from the record numbers.
      if (!this.#isSpoolFailing) logger.warn("could not write log records to the spool", { ...target, error });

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
  storeLeftovers(isRunning: (target: LogTarget) => boolean, signal: AbortSignal): void {
    for (const target of this.#deps.spool.targets) if (!isRunning(target)) this.keep(target, signal);
  }

  /** Resolves when all started uploads have finished or been abandoned. */
  async settled(): Promise<void> {
    await Promise.all(this.#inFlight);
  }

  /**
   * The log of an attempt, compressed with gzip.
   *
   * @param firstPart earlier parts may be omitted
   * @throws as {@link LogStore.open} does
   */
  async open(target: LogTarget, firstPart = 0): Promise<OpenedLog> {
    const { spool, store } = this.#deps;
    if (!spool.has(target)) {
      if (store === undefined) throw new ArtifactMissingError("this Pod has no copy of the log");
      return store.open(target);
    }

    if (spool.bytesOf(target) <= maxShortBytes) {
      const compressed = gzipSync(spool.readAll(target, firstPart), { level: 1 });
      return { read: () => only(compressed), close: async () => {} };
    }

    const { read, close } = spool.open(target, firstPart);
    return { read: () => through(read(), createGzip({ level: 1 })), close };
  }

  /** Removes the logs of the oldest Runs until the rest is within the budget. */
  async sweep(usage: LogUsage, signal: AbortSignal): Promise<void> {
    const { store, budgetBytes, logger } = this.#deps;
    for (const runUid of usage.surplus(budgetBytes)) {
      signal.throwIfAborted();
      await store?.delete(runUid).catch((error: unknown) => {
        logger.warn("could not remove an old log; retrying in the next sweep", { runUid, error });
      });
    }
  }

  async #store(target: LogTarget, shutdownSignal: AbortSignal): Promise<void> {
    const { clock, random, spool, store } = this.#deps;
    if (store === undefined) return this.#retain(target);

    const timeout = new AbortController();
    const cancel = clock.after(uploadTimeoutMs, () =>
      timeout.abort(new Error("the upload to the store did not finish within ten minutes")),
    );
    const signal = AbortSignal.any([shutdownSignal, timeout.signal]);
    const put = () => this.#upload(target, signal);
    try {
      await this.#checkpoints.end(target);
      const retryOptions = { clock, random, signal, isTransient: isRetryable, baseMs: 200, maxMs: 10_000 };
      await this.#uploads.run(() => retryTransient(put, retryOptions), signal);
      spool.remove(target);
    } catch (error) {
      // The store has at most a checkpoint, which lacks the end of the log.
      if (!shutdownSignal.aborted) this.#retain(target);
      throw error;
    } finally {
      cancel();
    }
  }

  #upload(target: LogTarget, signal: AbortSignal): Promise<void> {
    return withReclaim(this.#reclaim, signal, () => this.#put(target, signal));
  }

  async #put(target: LogTarget, signal: AbortSignal): Promise<void> {
    const { store, budgetBytes } = this.#deps;
    const log = await this.open(target);
    try {
      await store?.put(target, log.read(), { signal, maxBytes: budgetBytes });
    } finally {
      await log.close();
    }
  }

  /** Leaves a finished log in the spool for as long as there is space. */
  #retain(target: LogTarget): void {
    const { spool } = this.#deps;
    if (this.#unstored.has(logKey(target))) return;

    const bytes = Math.max(minUnstoredBytes, spool.bytesOf(target));
    this.#unstored.set(logKey(target), { target, bytes });
    this.#unstoredBytes += bytes;
    for (const [key, oldest] of this.#unstored) {
      if (this.#unstoredBytes <= maxUnstoredBytes) return;

      this.#unstored.delete(key);
      this.#unstoredBytes -= oldest.bytes;
      spool.remove(oldest.target);
    }
  }
}
