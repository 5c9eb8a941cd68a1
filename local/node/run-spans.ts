import { recordOpening } from "#api/logs/record.ts";
import { partitionPoint } from "#util/partition-point.ts";

/** The offsets of a log from the start of one line to the end of the same or a later line. */
interface Span {
  readonly from: number;
  to: number;
}

/** Tells a reader which parts of a log it can skip. */
export interface LineIndex {
  /** Returns the first offset at or after `offset` at which a wanted line may start. */
  next(offset: number): number;
  /** Returns the last offset at or before `offset` at which a wanted line may end. */
  previous(offset: number): number;
}

/** Reading across a gap of this many bytes costs less than remembering it. */
const maxGapBytes = 64 * 1024;

const opening = Buffer.from(recordOpening);
const newline = 0x0a;
const quote = 0x22;

/** Remembers where a log has the lines of each Run, so that reading one Run does not cost the output of the others. */
export class RunSpans {
  readonly #byRun = new Map<string, Span[]>();
  /** Nothing is known about the lines before this offset, which an earlier process wrote. */
  readonly #start: number;
  #end: number;

  constructor(start: number) {
    this.#start = start;
    this.#end = start;
  }

  /** Records complete lines that were appended to the log. */
  add(lines: Uint8Array): void {
    const bytes = Buffer.from(lines.buffer, lines.byteOffset, lines.length);
    for (let from = 0; from < bytes.length; ) {
      const to = bytes.indexOf(newline, from) + 1 || bytes.length;
      const run = runOf(bytes.subarray(from, to));
      if (run !== undefined) this.#extend(run, this.#end + from, this.#end + to);

      from = to;
    }

    this.#end += bytes.length;
  }

  /** Forgets the lines that rotation has removed. */
  forgetBefore(offset: number): void {
    for (const [run, spans] of this.#byRun) {
      spans.splice(
        0,
        partitionPoint(spans, ({ to }) => to <= offset),
      );
      if (spans.length === 0) this.#byRun.delete(run);
    }
  }

  of(run: string): LineIndex {
    return {
      next: (offset) => {
        if (offset < this.#start) return offset;

        const spans = this.#byRun.get(run) ?? [];
        return Math.max(offset, spans[partitionPoint(spans, ({ to }) => to <= offset)]?.from ?? this.#end);
      },
      previous: (offset) => {
        const spans = this.#byRun.get(run) ?? [];
        return Math.min(offset, spans[partitionPoint(spans, ({ from }) => from < offset) - 1]?.to ?? this.#start);
      },
    };
  }

  #extend(run: string, from: number, to: number): void {
    const spans = this.#byRun.get(run) ?? [];
    const last = spans.at(-1);
    if (last !== undefined && from - last.to <= maxGapBytes) last.to = to;
    else spans.push({ from, to });

    this.#byRun.set(run, spans);
  }
}

function runOf(line: Buffer): string | undefined {
  if (!line.subarray(0, opening.length).equals(opening)) return undefined;

  const end = line.indexOf(quote, opening.length);
  return end < 0 ? undefined : line.toString("latin1", opening.length, end);
}
