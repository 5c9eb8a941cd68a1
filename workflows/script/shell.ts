import type { Span } from "../expressions/template.ts";
import { type Placement, placed, ScriptParseError } from "./placement.ts";
import { ShellReader } from "./shell-reader.ts";
import type { Site } from "./shell-values.ts";

/**
 * Places expressions in a script for bash or a POSIX shell. A value stands for exactly one word or a part of one, however the
 * place is quoted: it is never split, expanded, calculated or run.
 *
 * | place | becomes |
 * | --- | --- |
 * | unquoted | `"${V}"` |
 * | in double quotes, in a here-document | `${V}` |
 * | in single quotes | the quotes are closed and opened again: `'"${V}"'` |
 * | in a comment | `${V}` |
 * | in a here-document with quoted delimiter, arithmetic, an array index, `${...}`, backticks | refused |
 * | as the command, a name of a variable, or code for `eval`, another shell or an interpreter | refused |
 *
 * The text of the script does not depend on any value, so what is read wrongly here can spoil a word, but never make code of a value.
 * Texts that other programs read as their own small language (`sed`, `awk`) are the author's.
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
