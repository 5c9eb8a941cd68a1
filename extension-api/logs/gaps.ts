import type { LogRecord } from "#api/log-record.ts";

/** Detects missing records. The beginning of a log never counts as a gap. */
export class Gaps {
  #attempt: number;
  #seq: number | undefined;

  /** @param seq the last delivered record of that attempt. If `undefined`, the first record may have any number. */
  constructor(attempt: number, seq: number | undefined) {
    this.#attempt = attempt;
    this.#seq = seq;
  }

  /** Takes the next record, or the last record of a group, and returns how many records are missing before it. */
  before({ attempt, seq, count = 1 }: Pick<LogRecord, "attempt" | "seq"> & { readonly count?: number }): number {
    const last = attempt === this.#attempt ? this.#seq : 0;
    this.#attempt = attempt;
    this.#seq = seq;
    // A restarted agent counts from 1 again.
    return last === undefined ? 0 : Math.max(0, seq - count - last);
  }
}

/** The system message that replaces missing records. */
export const missingRecords = (missing: number) =>
  `${missing} ${missing === 1 ? "record is" : "records are"} missing here: the node removed them before they were read`;
