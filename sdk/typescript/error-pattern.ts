/** Decides whether the errors of two items or matrix instances are the same, so that they can be grouped. */
import { looksLikeError, withoutColors } from "#api/logs/error-finder.ts";
import { isObject } from "#util/json.ts";
import { StackTraceFilter } from "#util/stack-traces.ts";

/** The error of one item or matrix instance. */
export interface InstanceError {
  readonly text: string;
  /** The last lines of output. The cause is there if a tool such as `make` only reports that a command has failed. */
  readonly lastLines: readonly string[];
  /** The form in which errors are compared. */
  readonly compared: string;
  /** The values of the instance, by their paths. */
  readonly values: ReadonlyMap<string, string>;
}

/** `make` only reports that a command has failed. That command has explained why in the lines before. */
export const makeError = /^\S*make(\[\d+\])?: \*\*\* /;

const maxLines = 4;
const maxMakeLevels = 8;
const maxValues = 200;
const maxDepth = 5;

/**
 * @param output the end of the program's output
 * @param values the item or the matrix values, and anything else that identifies the instance
 */
export function instanceError(text: string, output: string, values: unknown): InstanceError {
  const lastLines = lastLinesOf(output);
  const compared = [withoutCircumstances(text), ...lastLines.map(comparerOf(lastLines))].join("\n");
  const spellings = leavesOf(values, "", 0)
    .slice(0, maxValues)
    .flatMap(([path, value]): [string, string][] => [
      [path, withoutCircumstances(value)],
      [`${path} file name`, withoutCircumstances(value.slice(value.lastIndexOf("/") + 1))],
      [`${path} in progress`, withoutCounts(withoutCircumstances(value))],
    ]);
  return { text, lastLines, compared, values: new Map(spellings.filter(([, value]) => value !== "")) };
}

function leavesOf(value: unknown, path: string, depth: number): [path: string, value: string][] {
  if (!isObject(value) && !Array.isArray(value)) return value === undefined ? [] : [[path, String(value).trim()]];
  if (depth === maxDepth) return [];
  return Object.entries(value).flatMap(([key, member]) => leavesOf(member, `${path}.${key}`, depth + 1));
}

function lastLinesOf(output: string): string[] {
  const traces = new StackTraceFilter();
  const lines = output
    .split("\n")
    .map((line) => withoutColors(line).trimEnd())
    .flatMap((line) => (line === "" || /^\s+at \S/.test(line) ? [] : (traces.read(line)?.text.trim() ?? [])));
  // A recursive `make` reports the failure once for each level.
  const reports = Math.max(0, lines.slice(-maxMakeLevels).filter((line) => makeError.test(line)).length - 1);
  return lines.slice(-maxLines - reports);
}

/** Where and when an instance ran, and what it measured. These differ even if the same instance runs twice. */
const circumstances = new RegExp(
  [
    /\/runs\/[\da-f-]{36}\/\d+|\/persistent\/[\w.-]+/,
    /\b(\d{4}[-/]\d\d[-/]\d\d[T ])?\d\d:\d\d:\d\d([.,]\d+)?/,
    /(?<![\w.-])\d+(\.\d+)? ?(ms|s|seconds|[KMG]iB)\b/,
    /\b0x[\da-f]{9,}\b/,
  ]
    .map(({ source }) => source)
    .join("|"),
  "g",
);

const withoutCircumstances = (text: string): string => text.replace(circumstances, "*");
const withoutCounts = (text: string): string => text.replace(/\b\d+\b/g, "#");

/** The numbers in ordinary output show how far the program got. */
function comparedLine(line: string): string {
  const text = withoutCircumstances(line);
  return looksLikeError(line) || /error|fail|status|code|HTTP/i.test(line) ? text : withoutCounts(text);
}

/** Before the report of `make`, any line can be the cause. */
const comparerOf = (lines: readonly string[]): ((line: string) => string) =>
  lines.some((line) => makeError.test(line)) ? withoutCircumstances : comparedLine;

/** A part of an error, with the paths of the instance's values that are equal to it. */
type Part = readonly [text: string, paths: readonly string[]];

/**
 * Returns a test for errors that differ from the example only where each has its own value. Replacing the values in
 * each error would not work, because a value such as `1` can also appear by chance, as in `line 1`.
 */
export function sameErrorAs(example: InstanceError): (other: InstanceError) => boolean {
  const parts = partsOf(example);
  return ({ compared, values }) => {
    let offsets = [0];
    for (const [text, paths] of parts) {
      const choices = [text, ...paths.flatMap((path) => values.get(path) ?? [])];
      const ends = offsets.flatMap((offset) =>
        choices.filter((choice) => compared.startsWith(choice, offset)).map(({ length }) => offset + length),
      );
      if (ends.length === 0) return false;

      offsets = [...new Set(ends)];
    }

    return offsets.includes(compared.length);
  };
}

function partsOf({ compared, values }: InstanceError): Part[] {
  const paths = Map.groupBy(values.keys(), (path) => values.get(path) ?? "");
  const found = [...paths.keys()].filter((value) => compared.includes(value)).sort((a, b) => b.length - a.length);
  if (found.length === 0) return [[compared, []]];

  const pieces = compared.split(new RegExp(`(${found.map(wholeValue).join("|")})`));
  return pieces.map((text, index) => [text, index % 2 === 1 ? (paths.get(text) ?? []) : []]);
}

/** Matches `3` in `part3.csv`, but not in `503`. */
function wholeValue(value: string): string {
  const kindOf = (character = "") => ["\\d", "[A-Za-z]"].find((kind) => new RegExp(kind).test(character));
  const [before, after] = [kindOf(value[0]), kindOf(value.at(-1))];
  const literal = value.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  return `${before ? `(?<!${before})` : ""}${literal}${after ? `(?!${after})` : ""}`;
}

/** Returns the earlier line that distinguishes an error from the other errors that end in the same way. */
export function distinguishingLine(error: InstanceError, all: readonly InstanceError[]): string | undefined {
  const ending = ({ lastLines }: InstanceError) => withoutCounts(lastLines.at(-1) ?? "");
  const ownEnding = ending(error);
  const similar = all.filter((other) => other !== error && ending(other) === ownEnding);
  const compare = comparerOf(error.lastLines);
  const isShared = (line: string) => similar.every((other) => other.compared.includes(compare(line)));
  return error.lastLines.slice(0, -1).findLast((line) => !error.text.includes(line) && !isShared(line));
}
