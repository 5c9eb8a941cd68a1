/** The last known size of one directory, and the decision when to measure it again. */
import type { Clock } from "#system/ports.ts";
import type { Account } from "./account.ts";
import type { DirectorySize } from "./disk-reader.ts";

/** The pause after a measurement, as a multiple of its duration. A large directory is therefore measured rarely. */
const pauseFactors = { urgent: 4, routine: 100 };
const minPausesMs = { inUse: 1000, unused: 60_000 };
/** On a busy node, even a small directory can take long to measure. That must not delay the next measurement. */
const maxMsPerEntry = 1;

export class DirectoryMeter {
  readonly path: string;
  readonly #clock: Clock;
  bytes = 0;
  /** When the last measurement ended, on the monotonic clock. */
  measuredAt = Number.NEGATIVE_INFINITY;
  costMs = 0;
  /** Whether a Run may have changed the directory since the last measurement. */
  wasUsed = true;
  measuring: Promise<void> | undefined;
  readonly #createdAt: number;
  /** What each account had written, and the space that was left, when the last measurement began. */
  #before = { written: new Map<Account, number>(), headroom: 0 };

  constructor(path: string, clock: Clock) {
    this.path = path;
    this.#clock = clock;
    this.#createdAt = clock.monotonic();
  }

  /**
   * @param headroom the bytes that are left before the nearest limit
   * @param sharers the number of large directories, which share the time for routine measurements
   */
  isDue(writers: readonly Account[], headroom: number, sharers: number): boolean {
    const pausedMs = this.#clock.monotonic() - Math.max(this.measuredAt, this.#createdAt);
    const written = writers.reduce((sum, account) => sum + this.writtenBy(account), 0);
    const isUrgent = written > headroom / 8 || headroom < this.#before.headroom / 2;
    if (isUrgent) return pausedMs >= this.costMs * pauseFactors.urgent;
    return pausedMs >= Math.max(minPausesMs.inUse, this.costMs * pauseFactors.routine * sharers);
  }

  /** Like {@link isDue}, for a directory that no Run uses. An administrator or another Run can still change it. */
  isStale(sharers: number): boolean {
    const pausedMs = this.#clock.monotonic() - this.measuredAt;
    return pausedMs >= Math.max(minPausesMs.unused, this.costMs * pauseFactors.routine * sharers);
  }

  /** @returns the growth since the last measurement, and what each writer has written in that time, to any directory */
  async measure(read: () => Promise<DirectorySize>, writers: readonly Account[], headroom: number) {
    const start = this.#clock.monotonic();
    const written = writers.map((account) => ({ account, bytes: this.writtenBy(account) }));
    this.#before = { written: new Map(writers.map((writer) => [writer, writer.counters.writtenBytes])), headroom };
    this.wasUsed = writers.length > 0;
    const { bytes, recentBytes, entries } = await read();
    // A Run is not charged for the files that its workspace already had, even if they were not measured before it
    // started.
    const growth = Math.min(bytes - this.bytes, recentBytes);
    // The agent restores a workspace before any Run uses it.
    this.wasUsed ||= bytes > this.bytes;
    this.bytes = bytes;
    this.measuredAt = this.#clock.monotonic();
    this.costMs = Math.min(this.measuredAt - start, entries * maxMsPerEntry);
    return { growth, written };
  }

  /** Returns what a Run has written to any directory since the last measurement began. */
  writtenBy(account: Account): number {
    return account.counters.writtenBytes - (this.#before.written.get(account) ?? 0);
  }
}
