import stringWidth from "fast-string-width";
import { printableLines } from "#sdk/text.ts";
import type { Output } from "../environment.ts";

/**
 * The redrawn area at the bottom of a terminal. Text printed above it stays. The cursor is always left on the line
 * below, so that the terminal remains usable if the process is killed.
 */
export class Screen {
  readonly #out: Output;
  /** The widths of the lines that are currently drawn. */
  #drawn: number[] = [];

  constructor(out: Output) {
    this.#out = out;
  }

  /**
   * Replaces the lines that are currently drawn.
   *
   * @param above complete lines to print unchanged above the redrawn area
   */
  draw(lines: readonly string[], above = ""): void {
    const below = printableLines(lines.map((line) => `${line}\n`).join(""), this.#out.color);
    // Write bytes, because the text contains cursor movements.
    this.#out.write(Buffer.from(`${this.#erase()}${above}${below}`));
    this.#drawn = lines.map((line) => stringWidth(line));
  }

  /**
   * Moves to the first drawn line and clears from there. Accounts for lines that wrapped when the terminal became
   * narrower.
   */
  #erase(): string {
    const columns = Math.max(1, this.#out.columns());
    const rows = this.#drawn.reduce((sum, length) => sum + Math.max(1, Math.ceil(length / columns)), 0);
    return rows === 0 ? "" : `\u001b[${rows}A\r\u001b[J`;
  }
}
