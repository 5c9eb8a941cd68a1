import type { Span } from "../expressions/template.ts";
import { type Placement, placed, ScriptParseError } from "./placement.ts";
import { ShellReader } from "./shell-reader.ts";
import type { Site } from "./shell-values.ts";

/**
 * Substitutes expressions in a bash or POSIX shell script. A value is always exactly one word or part of a word,
 * however it is quoted. It is never split, expanded, calculated or run.
 *
 * | Position | Result |
 * | --- | --- |
 * | unquoted | `"${V}"` |
 * | in double quotes, in a here-document | `${V}` |
 * | in single quotes | the quotes are closed and reopened: `'"${V}"'` |
 * | in a comment | `${V}` |
 * | in a here-document with a quoted delimiter, arithmetic, an array index, `${...}`, backticks | rejected |
 * | as the command, a variable name, or code for `eval`, another shell or an interpreter | rejected |
 *
 * The script's text does not depend on any value, so a parsing mistake here can corrupt a word but never turn a value
 * into code. The author is responsible for strings that programs such as `sed` and `awk` interpret.
 */
export function placeInShell(
  text: string,
  spans: readonly Span[],
  dialect: "bash" | "sh",
): readonly Placement[] | ScriptParseError {
  const reader = new ShellReader(text, spans, dialect);
  return placed(reader, () => reader.readScript());
}

/** Like {@link placeInShell}, but also returns what is needed to check each value when it is known. */
export function sitesInShell(
  text: string,
  spans: readonly Span[],
  dialect: "bash" | "sh",
): readonly Site[] | ScriptParseError {
  const reader = new ShellReader(text, spans, dialect);
  const placements = placed(reader, () => reader.readScript());
  if (placements instanceof ScriptParseError) return placements;
  return reader.sites.map((site, index) => ({ ...site, placement: placements[index] ?? site.placement }));
}
