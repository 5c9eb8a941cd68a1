/** Finds a search term in the lines of a log, ignoring case and colors. */
import { type Piece, piecesOf, plainText } from "./ansi.ts";
import type { DisplayLine } from "./log-document.ts";

const patternOf = (search: string) => new RegExp(search.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&"), "giu");

/** Returns the line number of each match. A line with several matches appears several times. */
export function findMatches(lines: readonly DisplayLine[], search: string): readonly number[] {
  if (search === "") return [];

  const pattern = patternOf(search);
  return lines.flatMap(({ number, display }) => Array.from(plainText(display).match(pattern) ?? [], () => number));
}

export interface MarkedPiece extends Piece {
  /** The index, within the line, of the match to which the piece belongs. A match can span several colors. */
  readonly match?: number;
}

/** Splits a line into its colored pieces, and again wherever a match starts or ends. */
export function markMatches(line: string, search: string): readonly MarkedPiece[] {
  if (search === "") return piecesOf(line);

  const edges = [...plainText(line).matchAll(patternOf(search))].flatMap(({ index, 0: text }) => [
    index,
    index + text.length,
  ]);
  const marked: MarkedPiece[] = [];
  let position = 0;
  // An odd number of passed edges means that the position is inside a match.
  let passed = 0;
  for (const piece of piecesOf(line)) {
    for (let rest = piece.text; rest !== ""; ) {
      while (edges[passed] === position) passed++;

      const text = rest.slice(0, (edges[passed] ?? Number.POSITIVE_INFINITY) - position);
      marked.push({ ...piece, text, ...(passed % 2 === 1 && { match: (passed - 1) / 2 }) });
      position += text.length;
      rest = rest.slice(text.length);
    }
  }

  return marked;
}
