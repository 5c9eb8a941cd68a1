/**
 * One record of a Run's log. The agent prints records on its stdout, one or several a line (`log-lines.ts`); the kubelet stores the
 * lines, the log API reads them back (`record-line.ts`). Nothing here does input or output.
 */

export type LogStream = "stdout" | "stderr" | "system";

export interface LogRecord {
  /** UID of the Run. It comes first in the line, so that foreign records are skipped without parsing them. */
  readonly run: string;
  /** Attempt of the Run, from 1. */
  readonly attempt: number;
  /** Position in the log of this attempt, from 1 without gaps over all streams: a gap means that records were lost. */
  readonly seq: number;
  /** RFC 3339 with microseconds (see `timestamp` in time.ts): when the agent saw the end of the message. */
  readonly time: string;
  /** `system` records are the platform's own words, never output of the Run. */
  readonly stream: LogStream;
  /** The line without its newline. It is base64-encoded if `encoding` is set. */
  readonly message: string;
  /** The line continues in the next record of the same stream, or it is the last line and has no newline. */
  readonly partial?: true;
  /** Present when the bytes are not UTF-8. */
  readonly encoding?: "base64";
  /**
   * The number of bytes that the program had written to the stream at the end of this record. A restarted agent reprints anything
   * that it may not have printed, and readers use this offset to drop duplicates (`log-repeats.ts`). Absent in `system` records.
   */
  readonly end?: number;
  /** A `system` record without a message: the attempt prints nothing more. */
  readonly last?: true;
}

/**
 * Longest line in bytes, newline included. Container runtimes cut container log lines at 16 KiB, and a record that is cut
 * could not be parsed.
 */
export const maxLineBytes = 16 * 1024 - 1;

/**
 * The maximum size of the message in a line, in bytes, after JSON escaping or base64 encoding and without its quotes. The other
 * fields need at most 235 bytes with a 63-character UID, and 512 bytes are reserved for them.
 */
export const maxMessageBytes = maxLineBytes - 512;

/** The prefix of every record's line. */
export const recordOpening = '{"run":"';
const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const uidPattern = /^[A-Za-z0-9._-]{1,63}$/;

/** Returns the prefix that identifies the lines of one Run's records. */
export function linePrefix(runUid: string): string {
  return `${recordOpening}${runUid}",`;
}

/**
 * The line for a record, newline included.
 *
 * @throws RangeError when the record would not fit into {@link maxLineBytes}: the splitter cuts messages before.
 */
export function encodeRecord(record: LogRecord): string {
  const tail = `${record.partial ? ',"partial":true' : ""}${record.encoding ? `,"encoding":"${record.encoding}"` : ""}${record.end === undefined ? "" : `,"end":${record.end}`}${record.last ? ',"last":true' : ""}}\n`;
  const line = `${recordHead(record)}"message":${JSON.stringify(record.message)}${tail}`;
  checkLineBytes(Buffer.byteLength(line));
  return line;
}

/** @throws RangeError for more than {@link maxLineBytes} */
export function checkLineBytes(bytes: number): void {
  if (bytes > maxLineBytes) {
    throw new RangeError(`a log record of ${bytes} bytes exceeds the limit of ${maxLineBytes}; truncate its message`);
  }
}

/** Returns the part of a record's line that precedes the message. */
export function recordHead({ run, attempt, seq, time, stream }: Omit<LogRecord, "message">): string {
  if (!uidPattern.test(run)) throw new RangeError(`"${run}" is not the UID of a Run`);
  return `${linePrefix(run)}"attempt":${attempt},"seq":${seq},"time":"${time}","stream":"${stream}",`;
}

/** The bytes that the Run wrote: the message, and the newline unless the record is partial. */
export function recordBytes(record: LogRecord): Uint8Array {
  const end = record.partial ? "" : "\n";
  if (record.encoding === undefined) return Buffer.from(record.message + end);
  return Buffer.concat([Buffer.from(record.message, "base64"), Buffer.from(end)]);
}

/** Message and encoding for raw bytes: text when they are valid UTF-8, otherwise base64. */
export function encodeMessage(bytes: Uint8Array): { readonly message: string; readonly encoding?: "base64" } {
  // The strict decoder costs several times as much for a short line; without a replacement character nothing was wrong.
  const message = bytes instanceof Buffer ? bytes.toString() : undefined;
  if (message !== undefined && !message.includes("\uFFFD")) return { message };
  try {
    return { message: utf8.decode(bytes) };
  } catch {
    return { message: Buffer.from(bytes).toString("base64"), encoding: "base64" };
  }
}
