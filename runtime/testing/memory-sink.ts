import { type Printable, recordsIn } from "#api/logs/lines.ts";
import { encodeRecord, type LogRecord } from "#api/logs/record.ts";
import type { LogSink } from "#runtime/logs/sink.ts";

/**
 * A sink that stores records for the simulation. It still encodes them, to detect records that do not fit on a line.
 */
export class MemorySink implements LogSink {
  readonly records: LogRecord[] = [];

  async write(records: readonly Printable[]): Promise<void> {
    for (const record of records.flatMap(recordsIn)) {
      encodeRecord(record);
      this.records.push(record);
    }
  }
}
