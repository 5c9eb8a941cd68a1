export interface LogLimits {
  /** The total output of one attempt, after which nothing more is recorded. */
  readonly totalBytes: number;
  /** The sustained output per second that is recorded. */
  readonly bytesPerSecond: number;
  /** The burst that is allowed on top of that rate. */
  readonly burstBytes: number;
}

const mebibyte = 1024 * 1024;

/**
 * A Pod's Runs share its log, and by default the kubelet keeps 5 files of 10 MiB, so one Run must not push out the records of
 * others. A burst of 16 MiB fits a very verbose build, and 2 MiB/s is more than anybody reads.
 */
export const defaultLogLimits: LogLimits = {
  totalBytes: 64 * mebibyte,
  bytesPerSecond: 2 * mebibyte,
  burstBytes: 16 * mebibyte,
};

/** Whether to record a message, and any notice that must precede it so that no output is dropped silently. */
export interface Admission {
  readonly record: boolean;
  readonly notice?: string;
}

/** Enforces the log limits of one attempt. It is pure, and the caller passes the time in monotonic milliseconds. */
export class LogLimiter {
  readonly #limits: LogLimits;
  #total = 0;
  #tokens: number;
  #refilledAt: number;
  #droppedRecords = 0;
  #droppedBytes = 0;
  #full = false;

  constructor(limits: LogLimits, now: number) {
    this.#limits = limits;
    this.#tokens = limits.burstBytes;
    this.#refilledAt = now;
  }

  /** Decides whether to record a message of the given size. */
  admit(bytes: number, now: number): Admission {
    if (this.#full) return { record: false };
    const { totalBytes, burstBytes } = this.#limits;
    this.#refill(now);
    // After dropping starts, wait until half the burst is available again. Otherwise drops and notices would alternate.
    const needed = this.#droppedRecords > 0 ? burstBytes / 2 : 0;
    if (this.#tokens < bytes || this.#tokens < needed) {
      this.#droppedRecords += 1;
      this.#droppedBytes += bytes;
      return { record: false };
    }
    const before = this.end();
    if (this.#total + bytes > totalBytes) {
      this.#full = true;
      const notice = `the log of this attempt has reached its limit of ${totalBytes} bytes; further output is not recorded`;
      return { record: false, notice: before === undefined ? notice : `${before}; ${notice}` };
    }
    this.#tokens -= bytes;
    this.#total += bytes;
    return { record: true, ...(before !== undefined && { notice: before }) };
  }

  /**
   * Admits several messages with the given total size.
   * @returns false, without consuming anything, unless all can be recorded without a notice
   */
  admitAll(bytes: number, now: number): boolean {
    this.#refill(now);
    const fits = this.#droppedRecords === 0 && bytes <= Math.min(this.#tokens, this.#limits.totalBytes - this.#total);
    return fits && this.admit(bytes, now).record;
  }

  #refill(now: number): void {
    const { bytesPerSecond, burstBytes } = this.#limits;
    this.#tokens = Math.min(burstBytes, this.#tokens + ((now - this.#refilledAt) * bytesPerSecond) / 1000);
    this.#refilledAt = now;
  }

  /** Returns any pending notice about dropped records, at the end of the stream. */
  end(): string | undefined {
    if (this.#droppedRecords === 0) return undefined;
    const notice = `${this.#droppedRecords} records (${this.#droppedBytes} bytes) were dropped: the output was faster than ${this.#limits.bytesPerSecond} bytes per second`;
    this.#droppedRecords = 0;
    this.#droppedBytes = 0;
    return notice;
  }
}
