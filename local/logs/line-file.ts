import { RecordLine } from "#api/logs/record-line.ts";
import { type LogBatch, type LogLine, type Position, PositionLostError } from "#extension-api/logs/ports.ts";
import type { Cancel } from "#system/ports.ts";
import { parseTime } from "#util/time.ts";
import type { LineIndex } from "../node/run-spans.ts";

/**
 * An append-only log whose oldest lines are discarded. All offsets count from the first byte ever written. The adapter
 * is `log-file.ts`.
 */
export interface LogFile {
  /** Returns the offset of the oldest retained line. */
  start(): number;
  /** Returns the offset of the end. */
  size(): number;
  /** Returns the bytes from `from` to `to` (exclusive), or fewer at the end of the log. */
  read(from: number, to: number): Promise<Buffer>;
  close(): void;
}

export interface LogFiles {
  /** @returns undefined when there is no such file yet */
  open(path: string): LogFile | undefined;
  /** Resolves when all output that processes printed before the call is in the files. */
  pipesDrained(): Promise<void>;
}

export interface FileLogOptions {
  readonly path: string;
  readonly files: LogFiles;
  readonly onGrowth: (fn: () => void) => Cancel;
}

const newline = 0x0a;

/** The number of bytes per read. When reading backwards, the window grows from the smaller size to the larger. */
const window = 64 * 1024;
const maxWindow = 1024 * 1024;

/**
 * A container's log in files. Positions are the offsets at which lines start. Methods that take a `prefix` skip other
 * lines without decoding them, and do not read the parts that an `index` rules out.
 */
export class FileLog {
  readonly #options: FileLogOptions;
  #file: LogFile | undefined;
  #closed = false;

  constructor(options: FileLogOptions) {
    this.#options = options;
    // Open it now, so that it stays readable after the Pod is deleted.
    this.#open();
  }

  /** Returns the position after the last line. */
  async end(): Promise<Position> {
    const start = this.#start();
    let end = this.#size();
    // The writer may have been killed in the middle of a line.
    while (end > start) {
      const from = Math.max(start, end - window);
      const last = (await this.#read(from, end)).lastIndexOf(newline);
      if (last >= 0) return String(from + last + 1);

      end = from;
    }

    return String(start);
  }

  /**
   * Returns the time of the oldest retained line, in milliseconds since the epoch, or undefined if the line has no
   * time.
   */
  async beginsMs(): Promise<number | undefined> {
    const start = this.#start();
    const bytes = await this.#read(start, Math.min(start + window, this.#size()));
    // The line can be a record or one of the agent's own messages.
    return parseTime(/^[^\n]*?"time":"([^"]+)"/.exec(bytes.toString("latin1", 0, 512))?.[1]);
  }

  /** Returns whether reading can resume from this position without a gap. */
  async has(position: Position): Promise<boolean> {
    const offset = isOffset(position) ? Number(position) : -1;
    const start = this.#start();
    if (offset === start) return true;
    if (offset < start || offset > this.#size()) return false;
    return (await this.#read(offset - 1, offset))[0] === newline;
  }

  /** Yields the lines before `end`, newest batch first. Lines older than `sinceMs` may be omitted. */
  async *backwards(
    prefix: Buffer,
    end: Position,
    sinceMs: number,
    index?: LineIndex,
  ): AsyncGenerator<readonly LogLine[]> {
    let to = Number(end);
    for (let size = window; ; size = Math.min(2 * size, maxWindow)) {
      const start = this.#start();
      to = index?.previous(to) ?? to;
      if (to <= start) return;

      const from = Math.max(start, to - size);
      const bytes = await this.#read(from, to);
      // The first line starts in an earlier window, unless the file starts here.
      const first = from === start ? 0 : bytes.indexOf(newline) + 1;
      if (from > start && (first === 0 || first === bytes.length)) {
        if (size === maxWindow) to = from; // no kruntimes line is this long

        continue;
      }

      const lines = linesOf(bytes, first, from, prefix).lines;
      if (lines.length > 0) yield lines;
      if (isOlder(bytes, first, sinceMs)) return;

      to = from + first;
    }
  }

  /**
   * Yields the lines from a position (by default, the oldest line) to the current end. If the position is no longer
   * retained, it starts at the oldest line.
   * @throws PositionLostError if the position is not the start of a line
   */
  async *forwards(prefix: Buffer, from: Position | undefined, index?: LineIndex): AsyncGenerator<LogBatch> {
    const start = this.#start();
    const isRemoved = from !== undefined && isOffset(from) && Number(from) < start;
    if (from !== undefined && !isRemoved && !(await this.has(from))) {
      throw new PositionLostError("the cursor does not point to the start of a log line");
    }

    let offset = Math.max(start, Number(from ?? 0));
    const end = this.#size();
    for (let size = window; offset < end; ) {
      // Skip data that is removed during the read.
      offset = Math.max(offset, this.#start());
      const next = Math.min(end, index?.next(offset) ?? offset);
      if (next > offset) {
        offset = next;
        yield { lines: [], end: String(offset) };
        continue;
      }

      const bytes = await this.#read(offset, Math.min(end, offset + size));
      const { lines, length } = linesOf(bytes, 0, offset, prefix);
      if (length === 0) {
        if (bytes.length === 0 || offset + bytes.length >= end) return; // a line that is still being written

        size *= 2;
        continue;
      }

      size = window;
      offset += length;
      yield { lines, end: String(offset) };
    }
  }

  onGrowth(fn: () => void): Cancel {
    return this.#options.onGrowth(fn);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#file?.close();
    this.#file = undefined;
  }

  #open(): LogFile | undefined {
    if (this.#closed) throw new Error("the log is closed");

    this.#file ??= this.#options.files.open(this.#options.path);
    return this.#file;
  }

  #start(): number {
    return this.#open()?.start() ?? 0;
  }

  #size(): number {
    return this.#open()?.size() ?? 0;
  }

  async #read(from: number, to: number): Promise<Buffer> {
    return (await this.#open()?.read(from, to)) ?? Buffer.alloc(0);
  }
}

const isOffset = (position: Position): boolean => /^\d{1,15}$/.test(position);

/**
 * Returns the complete lines in `bytes` from `start` that begin with the prefix, and the length of all complete lines.
 * @param offset the offset of `bytes` in the file
 */
function linesOf(
  bytes: Buffer,
  start: number,
  offset: number,
  prefix: Buffer,
): { readonly lines: LogLine[]; readonly length: number } {
  const lines: LogLine[] = [];
  let from = start;
  for (let end = bytes.indexOf(newline, from); end >= 0; end = bytes.indexOf(newline, from)) {
    if (bytes.compare(prefix, 0, prefix.length, from, Math.min(end, from + prefix.length)) === 0) {
      const text = bytes.toString("utf8", from, end);
      lines.push({ text, begin: String(offset + from), end: String(offset + end + 1) });
    }

    from = end + 1;
  }

  return { lines, length: from - start };
}

/**
 * Returns whether the first line of a window is a record from before the given time. If so, all earlier lines are older
 * still.
 */
function isOlder(bytes: Buffer, first: number, sinceMs: number): boolean {
  const time = timeAt(bytes, first);
  return time !== undefined && time < sinceMs;
}

/** Returns the time of the record whose line starts at `start`. */
function timeAt(bytes: Buffer, start: number): number | undefined {
  const end = bytes.indexOf(newline, start);
  return end < 0 ? undefined : parseTime(RecordLine.read(bytes.toString("utf8", start, end))[0]?.time);
}
