import type { LogRecord } from "#api/log-record.ts";

/** Notices records that are missing. Where a log begins, nothing is missing. */
export class Gaps {
  #attempt: number;
  #seq: number | undefined;

  /** @param seq of the last record that was delivered of that attempt; `undefined`: the first one may have any */
  constructor(attempt: number, seq: number | undefined) {
    this.#attempt = attempt;
    this.#seq = seq;
  }

  /** Takes the next record, or the last of so many; says how many are missing before it. */
  before({ attempt, seq, count = 1 }: Pick<LogRecord, "attempt" | "seq"> & { readonly count?: number }): number {
    const last = attempt === this.#attempt ? this.#seq : 0;
    this.#attempt = attempt;
    this.#seq = seq;
    // An agent that was started again counts from 1 again.
    return last === undefined ? 0 : Math.max(0, seq - count - last);
  }
}

/** The system message that replaces missing records. */
export const missingRecords = (missing: number) =>
  `${missing} ${missing === 1 ? "record is" : "records are"} missing here: the node removed them before they were read`;
