import { encodeRecord, type LogRecord, type LogStream, recordOpening } from "./record.ts";

const backslash = 0x5c;

/**
 * A record within its log line. The commonly needed fields are read directly from the line. The message is not parsed, because it
 * is already JSON and can be passed on as it is.
 */
export class RecordLine {
  readonly run: string;
  readonly attempt: number;
  readonly seq: number;
  readonly time: string;
  readonly stream: LogStream;
  readonly end: number | undefined;
  readonly last: boolean;
  /** The record's public fields as JSON, without the braces. Excludes the Run's UID, `end` and `last`. */
  readonly members: string;
  /** The number of bytes that the Run wrote: the message, plus its newline if the line is complete. */
  readonly bytes: number;
  /**
   * Greater than 1 only in the result of {@link RecordLine.together}. In that case, `seq` and `end` belong to the last record,
   * and `members` contains `messages`.
   */
  count = 1;

  // biome-ignore lint/complexity/useMaxParams: made for every line of a log, where an object of options would be one more
  private constructor(head: Head, seq: number, members: string, bytes: number, end: number | undefined, last: boolean) {
    this.run = head.run;
    this.attempt = head.attempt;
    this.seq = seq;
    this.time = head.time;
    this.stream = head.stream;
    this.members = members;
    this.bytes = bytes;
    this.end = end;
    this.last = last;
  }

  /**
   * Reads the records in a line, with or without its newline. Returns no records for any other input. The fields must be in the
   * order in which `encodeRecords`, the only writer, writes them.
   */
  static read(line: string): readonly RecordLine[] {
    const scan = new Scan(line);
    const head = headOf(scan);
    if (head === undefined) return [];
    if (scan.pass(',"messages":[')) return RecordLine.#readShared(scan, head);
    const record = RecordLine.#readAlone(scan, head);
    return record === undefined ? [] : [record];
  }

  /** Reads all records of a shared line as one value, without allocating per record. Returns undefined for any other line. */
  static together(line: string): RecordLine | undefined {
    const scan = new Scan(line);
    const head = headOf(scan);
    if (head === undefined || !scan.pass(',"messages":[')) return undefined;
    const start = scan.at;
    let count = 0;
    do {
      if (!scan.passString()) return undefined;
      count++;
    } while (scan.pass(","));
    // Subtract two quotes per message and the commas between messages, and add the newlines.
    const bytes = textBytes(scan.from(start)) - 2 * count + 1;
    if (count === 1 || !scan.pass("]")) return undefined;
    const members = scan.from(head.membersAt);
    const end = scan.number(',"end":');
    if (end < bytes || !scan.pass("}") || !scan.isAtLineEnd) return undefined;
    return Object.assign(new RecordLine(head, head.seq + count - 1, members, bytes, end, false), { count });
  }

  static #readAlone(scan: Scan, head: Head): RecordLine | undefined {
    if (!scan.pass(',"message":')) return undefined;
    const message = scan.string();
    if (message === undefined) return undefined;
    const partial = scan.pass(',"partial":true');
    const base64 = scan.pass(',"encoding":"base64"');
    const members = scan.from(head.membersAt);
    const end = scan.number(',"end":') || undefined;
    const last = scan.pass(',"last":true');
    if (!scan.pass("}") || !scan.isAtLineEnd) return undefined;
    const bytes = (base64 ? Buffer.byteLength(message, "base64") : textBytes(message)) + (partial ? 0 : 1);
    return new RecordLine(head, head.seq, members, bytes, end, last);
  }

  /** Reads consecutive records of one stream that share all fields except `seq`, the message and `end`. */
  static #readShared(scan: Scan, head: Head): RecordLine[] {
    const messages: string[] = [];
    do {
      const message = scan.string();
      if (message === undefined) return [];
      messages.push(message);
    } while (scan.pass(","));
    const lastEnd = scan.pass("]") ? scan.number(',"end":') : 0;
    if (lastEnd === 0 || !scan.pass("}") || !scan.isAtLineEnd) return [];
    const sizes = messages.map((message) => textBytes(message) + 1);
    let end = lastEnd - sizes.reduce((sum, size) => sum + size, 0);
    if (end < 0) return [];
    const before = `"attempt":${head.attempt},"seq":`;
    const after = `,"time":"${head.time}","stream":"${head.stream}","message":"`;
    return messages.map((message, index) => {
      const seq = head.seq + index;
      const bytes = sizes[index] ?? 0;
      end += bytes;
      return new RecordLine(head, seq, `${before}${seq}${after}${message}"`, bytes, end, false);
    });
  }

  /** Creates a RecordLine from a record that has not been encoded yet. */
  static of(record: LogRecord): RecordLine {
    return RecordLine.read(encodeRecord(record))[0] as RecordLine;
  }

  record(): LogRecord {
    const record = JSON.parse(`{${this.members}}`) as Omit<LogRecord, "run">;
    const { run, end, last } = this;
    return { run, ...record, ...(end !== undefined && { end }), ...(last && { last }) };
  }
}

/** Returns the records in a line, with or without its newline. Returns no records for any other input. */
export const recordsOf = (line: string): readonly LogRecord[] => RecordLine.read(line).map((record) => record.record());

/** The fields that precede the message or messages. */
interface Head {
  readonly run: string;
  readonly attempt: number;
  readonly seq: number;
  readonly time: string;
  readonly stream: LogStream;
  readonly membersAt: number;
}

function headOf(scan: Scan): Head | undefined {
  const run = scan.text(recordOpening);
  if (run === "" || !scan.pass(",")) return undefined;
  const membersAt = scan.at;
  const attempt = scan.number('"attempt":');
  const seq = scan.number(',"seq":');
  const time = scan.text(',"time":"');
  const stream = streamOf(scan);
  if (attempt === 0 || seq === 0 || time === "" || stream === undefined) return undefined;
  return { run, attempt, seq, time, stream, membersAt };
}

function streamOf(scan: Scan): LogStream | undefined {
  if (scan.pass(',"stream":"stdout"')) return "stdout";
  if (scan.pass(',"stream":"stderr"')) return "stderr";
  return scan.pass(',"stream":"system"') ? "system" : undefined;
}

/** Returns the decoded size of a JSON string, in bytes. */
function textBytes(json: string): number {
  let bytes = Buffer.byteLength(json);
  // Each escape represents one byte, because only quotes, backslashes and control characters are escaped.
  for (let at = json.indexOf("\\"); at >= 0; ) {
    const length = json[at + 1] === "u" ? 6 : 2;
    bytes -= length - 1;
    at = json.indexOf("\\", at + length);
  }
  return bytes;
}

/** Scans a line. The position only advances over input that matches. */
class Scan {
  at = 0;
  readonly #line: string;

  constructor(line: string) {
    this.#line = line;
  }

  /** Returns the text that was consumed since the given offset. */
  from(start: number): string {
    return this.#line.slice(start, this.at);
  }

  pass(text: string): boolean {
    const fits = this.#line.startsWith(text, this.at);
    if (fits) this.at += text.length;
    return fits;
  }

  /** @returns the positive integer after the prefix `before`, or 0 if there is none */
  number(before: string): number {
    if (!this.pass(before)) return 0;
    let value = 0;
    for (;;) {
      const digit = this.#line.charCodeAt(this.at) - 0x30;
      if (!(digit >= 0 && digit <= 9)) return Number.isSafeInteger(value) ? value : 0;
      value = value * 10 + digit;
      this.at++;
    }
  }

  /** @returns the text between the prefix `before` and the next quote, or an empty string if there is none */
  text(before: string): string {
    if (!this.pass(before)) return "";
    const start = this.at;
    const end = this.#line.indexOf('"', start);
    if (end < 0) return "";
    this.at = end + 1;
    return this.#line.slice(start, end);
  }

  /** @returns the raw contents of a JSON string without its quotes, or undefined if there is none */
  string(): string | undefined {
    const start = this.at;
    return this.passString() ? this.#line.slice(start + 1, this.at - 1) : undefined;
  }

  passString(): boolean {
    if (!this.pass('"')) return false;
    for (let end = this.#line.indexOf('"', this.at); end >= 0; end = this.#line.indexOf('"', end + 1)) {
      let escapes = 0;
      while (this.#line.charCodeAt(end - 1 - escapes) === backslash) escapes++;
      if (escapes % 2 === 1) continue;
      this.at = end + 1;
      return true;
    }
    return false;
  }

  get isAtLineEnd(): boolean {
    return this.at === this.#line.length || (this.at === this.#line.length - 1 && this.#line.endsWith("\n"));
  }
}
