import type { Piece, Text } from "../text.ts";

/**
 * Splits a command line, such as a custom `shell`, into words. Only trusted spaces and quotes count, so a value cannot
 * add a word.
 */
export function wordsOf(line: Text): Text[] {
  const words: Piece[][] = [];
  let word: Piece[] | undefined;
  let quote: string | undefined;
  const add = (piece: Piece) => {
    if (word === undefined) {
      word = [];
      words.push(word);
    }

    word.push(piece);
  };

  for (const piece of line) {
    if (!piece.trusted) {
      add(piece);
      continue;
    }

    for (const token of piece.value.match(/\\"|["']|\s+|[^\s"'\\]+|\\/g) ?? []) {
      if (token === (quote ?? /^["']$/.exec(token)?.[0])) {
        quote = quote === undefined ? token : undefined;
        add({ value: "", trusted: true });
      } else if (quote === undefined && token.trim() === "") word = undefined;
      else add({ value: token === '\\"' && quote !== "'" ? '"' : token, trusted: true });
    }
  }

  return words;
}
