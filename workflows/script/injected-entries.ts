/**
 * Scripts set variables, outputs and directories by appending lines to files. A line break in a value that a script copies there
 * could add an entry such as `BASH_ENV=$(command)`. The agent and the GitHub step runner both use this check.
 */
import { wordTerminator } from "./word-terminator.ts";

/** The indexes of an entry's first and last lines. They differ for a `NAME<<DELIMITER` block. */
export interface EntryLines {
  readonly first: number;
  readonly last: number;
}

/** A script controls both the file and the values. If the search exceeds this limit, the file is rejected. */
const maxComparisons = 5_000_000;

export const injectionAdvice = "Remove the line breaks, or write the value as NAME<<DELIMITER with a random delimiter.";

/** Whether a script can turn the value into several lines just by printing it. */
export const canSpanLines = (value: string): boolean => /[\n\\]/.test(value);

/** Returns the entries of a file that has one entry in each line. */
export const singleLineEntries = (lines: readonly string[]): EntryLines[] =>
  lines.flatMap((line, index) => (line.trim() === "" ? [] : [{ first: index, last: index }]));

/**
 * Returns the index of the first line in which a value begins that continues into another entry. A script that appends a value as a
 * list of entries has asked for them, so a value that itself begins an entry does not count.
 */
export function findInjection(
  fileLines: readonly string[],
  entries: readonly EntryLines[],
  values: readonly string[],
): number | undefined {
  if (entries.length === 0) return undefined;
  const lines = fileLines.map(withoutReturns);
  const candidates = [...new Set(values.filter(canSpanLines).flatMap(printedForms))]
    .map((value) => withoutReturns(value).trimEnd().split("\n"))
    .filter((parts) => parts.length > 1);
  let comparisons = 0;
  for (const [index, entry] of entries.entries()) {
    const previous = entries[index - 1] ?? { first: 0, last: 0 };
    for (const parts of candidates) {
      for (let start = Math.max(previous.first, entry.first - parts.length + 1); start < entry.first; start++) {
        if (++comparisons > maxComparisons) return start;
        const distance = entry.first - start;
        const isInBlock = start > previous.first && start <= previous.last;
        const isList = !isInBlock && lines[start] === parts[0];
        if (isList || !lines[start]?.endsWith(parts[0] ?? "")) continue;
        if (!beginAlike(lines[entry.first] ?? "", parts[distance] ?? "")) continue;
        comparisons += distance;
        if (parts.slice(1, distance).every((part, offset) => part === lines[start + 1 + offset])) return start;
      }
    }
  }
  return undefined;
}

/** The script may have truncated the value, or added text after it. */
const beginAlike = (line: string, part: string): boolean =>
  part !== "" && (line.startsWith(part) || part.startsWith(line));

const withoutReturns = (text: string): string => text.replaceAll("\r", "");

/** Returns the ways in which a script prints a value that it does not mean to change. */
export function printedForms(value: string): string[] {
  return [value, ...value.split(wordTerminator)].flatMap((text) => [text, text.trimStart(), expandEscapes(text)]);
}

const escapes: Readonly<Record<string, string>> = {
  a: "\x07",
  b: "\b",
  e: "\x1b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
  "\\": "\\",
};

/** The `echo` of dash, which is `sh` on Debian, always expands backslash escapes. `\c` ends its output. */
function expandEscapes(text: string): string {
  if (!text.includes("\\")) return text;
  const bytes = Buffer.from(text)
    .toString("latin1")
    .replace(/\\(0[0-7]{0,3}|[1-7][0-7]{0,2}|[abefnrtv\\]|c.*)/gs, (_, code: string) =>
      /^\d/.test(code) ? String.fromCharCode(Number.parseInt(code, 8) % 256) : (escapes[code] ?? ""),
    );
  return Buffer.from(bytes, "latin1").toString();
}
