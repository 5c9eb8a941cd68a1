import { createHash } from "node:crypto";
import type { Clock } from "#system/ports.ts";

/** A simulation's events, one per line, as `12.345 description` with the seconds since the start. */
export class Trace {
  readonly lines: string[] = [];
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(text: string): void {
    this.lines.push(`${(this.#clock.monotonic() / 1000).toFixed(3)} ${text}`);
  }

  /** Two runs with the same hash behaved identically. */
  hash(): string {
    const hash = createHash("sha256");
    for (const line of this.lines) hash.update(`${line}\n`);
    return hash.digest("hex");
  }

  /** Returns the end of the trace, preceded by earlier lines that mention one of the words. */
  excerpt(words: readonly string[], last = 25): string[] {
    const from = Math.max(0, this.lines.length - last);
    const relevantLines = this.lines.slice(0, from).filter((line) => words.some((word) => line.includes(word)));
    return [...relevantLines.slice(-60), ...this.lines.slice(from)];
  }
}
