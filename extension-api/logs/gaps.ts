import type { LogRecord } from "#api/logs/record.ts";

type NumberedRecord = Pick<LogRecord, "attempt" | "seq"> & { readonly count?: number };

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
  before(record: NumberedRecord): number {
    const missing = this.peek(record);
    this.#attempt = record.attempt;
    this.#seq = record.seq;
    return missing;
  }

  /** Like {@link before}, but does not take the record. */
  peek({ attempt, seq, count = 1 }: NumberedRecord): number {
    const last = attempt === this.#attempt ? this.#seq : 0;
    // A restarted agent counts from 1 again.
    return last === undefined ? 0 : Math.max(0, seq - count - last);
  }
}

/** The system message that replaces missing records. @param isCopy whether they are missing from the agent's copy */
export function missingRecords(missing: number, isCopy = false): string {
  const why = isCopy
    ? "the log was too long to keep in full, or the Pod's disk was full"
    : "the node removed them before they were read";
  return `${missing} ${missing === 1 ? "record is" : "records are"} missing here: ${why}`;
}
