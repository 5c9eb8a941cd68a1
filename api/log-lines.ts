import { dataViewOf, JsonStrings } from "./json-bytes.ts";
import { checkLineBytes, encodeRecord, type LogRecord, maxLineBytes, recordHead } from "./log-record.ts";

/**
 * Whole lines of UTF-8 that follow each other in one stream, in place of a record for each: making those took most of the time of an
 * agent. `seq` is that of the first, `end` that of the last. Each has to fit a record.
 */
export interface RecordBlock extends Pick<LogRecord, "run" | "attempt" | "seq" | "time"> {
  readonly stream: "stdout" | "stderr";
  /** With the newlines between them, without the last. */
  readonly text: Uint8Array;
  readonly end: number;
}

/** What an agent prints. */
export type Printable = LogRecord | RecordBlock;

/** The records that it stands for. */
export function recordsIn(printable: Printable): LogRecord[] {
  if (!("text" in printable)) return [printable];
  const { text, seq, end: lastEnd, ...head } = printable;
  let end = lastEnd - text.length - 1;
  return Buffer.from(text)
    .toString()
    .split("\n")
    .map((message, index) => {
      end += Buffer.byteLength(message) + 1;
      return { ...head, seq: seq + index, message, end };
    });
}

/**
 * The lines for records, newlines included. Whole lines of one stream that came together share a line, as far as it goes: 1 MB of
 * lines of 100 bytes takes node, container runtime and API server 250 ms of CPU when each has a line of its own, and 95 ms so. A
 * shared line has `messages` in place of `message`; `seq` is that of the first, `end` that of the last.
 *
 * @throws RangeError as {@link encodeRecord} does
 */
export function encodeRecords(records: readonly Printable[]): Buffer[] {
  const lines = new Lines();
  for (const record of records) {
    if ("text" in record) lines.share(record);
    else if (isShareable(record)) lines.share({ ...record, text: Buffer.from(record.message) });
    else lines.alone(record);
  }
  return lines.end();
}

/** Whether a record is a line of text, whole and with a known end, so that nothing has to be said of it alone. */
function isShareable(record: LogRecord): record is LogRecord & Pick<RecordBlock, "stream" | "end"> {
  const { partial, encoding, last, end, stream, message } = record;
  const isLine = !partial && encoding === undefined && !last && !message.includes("\n");
  return isLine && stream !== "system" && end !== undefined;
}

/** Around the messages, with the largest `end` there can be. */
const frameBytes = `"messages":[],"end":${Number.MAX_SAFE_INTEGER}}\n`.length;

/** With the time before it (31 bytes) and the head of a frame of HTTP/2 (9), a shared line leaves the kubelet in one TLS record. */
const sharedLineBytes = maxLineBytes - 40;

/** The messages of the open line, and one more that may not fit. Nothing stays in it between calls. */
const messages = new JsonStrings(2 * maxLineBytes);

class Lines {
  readonly #closed: Buffer[] = [];
  /** Of the open line: what its records have in common, how many there are, and the bytes that their messages may take. */
  #head: RecordBlock | undefined;
  #headText = "";
  #count = 0;
  #room = 0;
  /** Where the newest record ends in its stream. */
  #end = 0;

  constructor() {
    messages.size = 0;
  }

  alone(record: LogRecord): void {
    this.#close();
    this.#closed.push(Buffer.from(encodeRecord(record)));
  }

  share(block: RecordBlock): void {
    const text = dataViewOf(block.text);
    const begin = block.end - text.byteLength - 1;
    if (!this.#goesOnWith(block, begin)) this.#open(block, block.seq);
    for (let from = 0, seq = block.seq; from <= text.byteLength; seq++) {
      const before = messages.size;
      from = messages.addLine(text, from) + 1;
      if (messages.size > this.#room) this.#open(block, seq, before);
      this.#count++;
      this.#end = begin + from;
    }
  }

  end(): Buffer[] {
    this.#close();
    return this.#closed;
  }

  #goesOnWith({ run, attempt, seq, time, stream }: RecordBlock, begin: number): boolean {
    const head = this.#head;
    // What was masked is as long as its mask in the line, but not in the stream: its record tells its own end.
    if (head === undefined || seq !== head.seq + this.#count || begin !== this.#end) return false;
    return time === head.time && stream === head.stream && run === head.run && attempt === head.attempt;
  }

  /** @param bytes of the messages that belong to the line before */
  #open(block: RecordBlock, seq: number, bytes = messages.size): void {
    this.#close(bytes);
    this.#head = { ...block, seq };
    this.#headText = recordHead(this.#head);
    this.#room = sharedLineBytes - this.#headText.length - frameBytes + 1;
  }

  #close(bytes = messages.size): void {
    if (this.#count > 0) {
      const head = this.#headText + (this.#count === 1 ? '"message":' : '"messages":[');
      const tail = `${this.#count === 1 ? "" : "]"},"end":${this.#end}}\n`;
      const line = messages.shift(bytes, head.length, tail.length);
      checkLineBytes(line.length);
      line.write(head, "latin1");
      line.write(tail, line.length - tail.length, "latin1");
      this.#closed.push(line);
    }
    this.#head = undefined;
    this.#count = 0;
  }
}
