import type { Span } from "../expressions/template.ts";

/** How to write an expression at its position in a script, or why it is not allowed there. */
export type Placement =
  | {
      readonly write: (variable: string) => string;
      /** Set in Python or JavaScript code, where the value is a string that the program can mistake for a Boolean. */
      readonly isOperand?: true;
    }
  | Rejection;

export interface Rejection {
  readonly message: string;
  readonly advice: string;
  /** Set if the position is in the program text of another interpreter, such as `bash -c`. */
  readonly interpreter?: string;
}

/**
 * The script cannot be parsed, so the quoting of its expressions is unknown. A reader throws this error, and its placer
 * returns it.
 */
export class ScriptParseError extends Error {
  override readonly name = "ScriptParseError";
  readonly offset: number;
  readonly advice: string;

  constructor(offset: number, message: string, advice: string) {
    super(message);
    this.offset = offset;
    this.advice = advice;
  }
}

/** Reads a script in one language and returns a placement for each expression in order, or a parse error. */
export type Placer = (text: string, spans: readonly Span[]) => readonly Placement[] | ScriptParseError;

/** Walks through a string that contains expressions. The reader for each language builds on this class. */
export class Cursor {
  readonly text: string;
  readonly placements: Placement[] = [];
  readonly #spans: readonly Span[];
  /** The offset of the next character, and the end of the currently readable range. */
  at = 0;
  end: number;

  constructor(text: string, spans: readonly Span[]) {
    this.text = text;
    this.end = text.length;
    this.#spans = spans;
  }

  /** The next character; empty at the end. */
  get char(): string {
    return this.at < this.end ? (this.text[this.at] ?? "") : "";
  }

  /** Whether every expression has a placement. */
  get complete(): boolean {
    return this.placements.length === this.#spans.length;
  }

  get done(): boolean {
    return this.at >= this.end;
  }

  startsWith(text: string): boolean {
    return this.at + text.length <= this.end && this.text.startsWith(text, this.at);
  }

  /** Whether an expression begins at the offset. Expressions are met in order. */
  spanAt(offset = this.at): boolean {
    return this.#spans[this.placements.length]?.start === offset;
  }

  /** Whether the next expression starts before the offset. */
  spanBefore(offset: number): boolean {
    const span = this.#spans[this.placements.length];
    return span !== undefined && span.start < offset;
  }

  /** Records the placement of the expression that starts here, and moves past it. */
  place(placement: Placement): void {
    const span = this.#spans[this.placements.length];
    if (span?.start !== this.at)
      throw new ScriptParseError(
        this.at,
        "internal error: the script parser skipped an expression",
        "Report this script as a bug.",
      );

    this.placements.push(placement);
    this.at = span.end;
  }

  /** Records the same placement for all expressions up to the offset, and moves there. */
  placeUntil(offset: number, placement: Placement): void {
    while (this.spanBefore(offset)) {
      this.at = this.#spans[this.placements.length]?.start ?? offset;
      this.place(placement);
    }

    this.at = Math.max(this.at, offset);
  }
}

/** Runs a reader, and returns a parse error instead of throwing it. */
export function placed(cursor: Cursor, read: () => void): readonly Placement[] | ScriptParseError {
  try {
    read();
    if (cursor.complete) return cursor.placements;
    return new ScriptParseError(
      cursor.at,
      "cannot determine how to quote an expression at this position",
      "Move the expression elsewhere in the script.",
    );
  } catch (error) {
    if (error instanceof ScriptParseError) return error;
    if (error instanceof RangeError)
      return new ScriptParseError(0, "the script is nested too deeply", "Split the script.");
    throw error;
  }
}
