/** Helpers for terminal text. */

import stringWidth from "fast-string-width";

/** A text style. */
export type Paint = keyof typeof codes;

const codes = {
  plain: "",
  dim: "2",
  red: "31",
  green: "32",
  yellow: "33",
  blue: "34",
  magenta: "35",
  cyan: "36",
} as const;

/** Wraps text in an ANSI color. */
export function paint(text: string, style: Paint): string {
  return codes[style] === "" || text === "" ? text : `\u001b[${codes[style]}m${text}\u001b[0m`;
}

/**
 * Escapes terminal control characters, so that values from programs cannot move the cursor, change colors or hide other
 * lines.
 */
export function printable(text: string): string {
  return text.replace(controlCharacters, escapeCharacter);
}

/**
 * Does the same for multi-line output that mixes kruntimes text with untrusted text. Line endings and tabs are kept.
 *
 * @param color whether to also keep the colors of {@link paint}
 */
export function printableLines(text: string, color: boolean): string {
  return text.replace(color ? colorOrControl : controlCharacters, (found) =>
    found === "\n" || found === "\t" || found.length > 1 ? found : escapeCharacter(found),
  );
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
const controlCharacters = /[\u0000-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

const colorOrControl = new RegExp(
  `\\u001b\\[(?:0|${Object.values(codes).filter(Boolean).join("|")})m|${controlCharacters.source}`,
  "g",
);

function escapeCharacter(character: string): string {
  return escapes.get(character) ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

const escapes: ReadonlyMap<string, string> = new Map([
  ["\n", "\\n"],
  ["\r", "\\r"],
  ["\t", "\\t"],
]);

/** Truncates text to the given number of terminal columns, and marks the cut with `…`. */
export function cut(text: string, width: number): string {
  if (stringWidth(text) <= width) return text;

  let used = 0;
  for (const { segment, index } of new Intl.Segmenter().segment(text)) {
    used += stringWidth(segment);
    if (used >= width) return width < 1 ? "" : `${text.slice(0, index)}…`;
  }

  return text;
}

export { size } from "#util/text.ts";
