import type { LogItem } from "#api/logs/api.ts";

/** A complete line of a log, or the part of it that has arrived. */
export interface LogLine extends Pick<LogItem, "stream" | "time" | "attempt"> {
  /** The position of the line among the lines that the reader has seen, starting at 1. */
  readonly number: number;
  readonly text: string;
  /** True if more of the line may follow. */
  readonly partial: boolean;
}

export type LogPiece = Pick<LogItem, "message" | "encoding" | "stream" | "time" | "attempt" | "partial">;

/** A longer line is truncated, so that a program that never prints a newline cannot exhaust the reader's memory. */
const maxLineLength = 1024 * 1024;

/**
 * Joins log records into numbered lines. A long line has several records, and records of other streams can come between
 * them.
 */
export class LineReader {
  #count = 0;
  readonly #unfinished = new Map<string, LogLine>();

  /** Returns the line that the record starts or continues. */
  read({ message, encoding, stream, time, attempt, partial }: LogPiece): LogLine {
    const key = `${attempt} ${stream}`;
    const start = this.#unfinished.get(key) ?? { number: ++this.#count, text: "", stream, time, attempt };
    const more = start.text.length >= maxLineLength ? "" : encoding === "base64" ? decoded(message) : message;
    const line = { ...start, text: start.text + more, partial: partial === true };
    if (line.partial) this.#unfinished.set(key, line);
    else this.#unfinished.delete(key);
    return line;
  }

  /** Returns the lines that have no newline yet. */
  unfinished(): readonly LogLine[] {
    return [...this.#unfinished.values()];
  }
}

/** Replaces bytes that are not valid UTF-8. */
const decoded = (base64: string) =>
  new TextDecoder().decode(Uint8Array.from(atob(base64), (character) => character.charCodeAt(0)));
