/** Values from outside in scripts for bash and sh. */

import { baseName } from "#util/paths.ts";
import { type Rejection, ScriptParseError } from "#workflows/script/placement.ts";
import { sitesInShell } from "#workflows/script/shell.ts";
import { asCommand, declarationCommands, tests, valuePlaceholder } from "#workflows/script/shell-command.ts";
import { inQuotedDocument } from "#workflows/script/shell-documents.ts";
import { rejections, shellPlacements } from "#workflows/script/shell-placements.ts";
import { checkIndirectUse, checkValue, namesProgram, roleAt, type Site } from "#workflows/script/shell-values.ts";
import { splitWords } from "#workflows/script/words.ts";
import { type Draft, isPlainWord, type Script, type Slot } from "./draft.ts";

export function writeShellValues(draft: Draft, dialect: "bash" | "sh"): Script {
  const sites = sitesInShell(draft.text, draft.slots, dialect);
  if (sites instanceof ScriptParseError) throw sites;
  return draft.finish(
    draft.slots.map((slot, index) => {
      const code = write(draft, slot, sites[index] as Site);
      if (typeof code !== "string") throw draft.rejection(slot, code);
      return { ...slot, code };
    }),
  );
}

type Problem = Pick<Rejection, "message">;

function write(draft: Draft, slot: Slot, site: Site): string | Problem {
  const { placement } = site;
  const { value } = slot;
  if (placement === asCommand || namesProgram(site)) {
    // In `${{ env.JAVA_HOME }}/bin/java`, the value only selects a directory.
    const isDirectory = isPlainWord(value) && !value.includes("=") && /^"?\/\w/.test(draft.text.slice(slot.end));
    return isDirectory ? value : { message: "it would run as a command" };
  }

  if ("message" in placement) return pasteIfSafe(draft, slot, site, placement);

  const indirect = checkIndirectUse(site, value, draft.text);
  if (indirect !== undefined) return indirect;
  if (placement !== shellPlacements.unquoted)
    return checkValue(site, [value]) ?? placement.write(draft.variable(value));

  const split = splitWords(value);
  if (isOneWord(site)) {
    // On GitHub, the shell removes the quotes of a value such as toJSON('text').
    const word = typeof split !== "string" && split.words.length === 1 ? (split.words[0] ?? "") : value;
    return checkValue(site, [word]) ?? wordOf(draft, word, false);
  }

  if (typeof split === "string")
    return { message: "it contains a $, a backtick or a control character outside quotes" };

  const expands = split.hasWildcard && !split.hasQuotedWildcard;
  return checkValue(site, split.words) ?? split.words.map((word) => wordOf(draft, word, expands)).join(" ");
}

/**
 * The shell splits an unquoted value on GitHub. In these positions, a second word could only change what the command
 * does.
 */
function isOneWord(site: Site): boolean {
  const { kind, command, before } = site;
  if (kind !== "command") return kind === "text";
  if (command.isRedirected || command.atStart) return true;

  const role = roleAt(site);
  if (role.kind !== "argument") return true;

  const name = baseName(role.words[0] ?? "");
  return (
    tests.has(name) ||
    name === "case" ||
    (declarationCommands.has(name) && before !== "") ||
    (name === "printf" && role.words.length === 1)
  );
}

/** @param expands whether wildcards in the word match file names */
function wordOf(draft: Draft, word: string, expands: boolean): string {
  if (word.startsWith("~/")) return `~/${wordOf(draft, word.slice(2), expands)}`;

  const quoting = expands && /[*?[]/.test(word) && !/\s/.test(word) ? shellPlacements.double : shellPlacements.unquoted;
  return quoting.write(draft.variable(word));
}

/**
 * A variable does not work at this position. The value can still be pasted if it has no effect on the code around it.
 */
function pasteIfSafe(draft: Draft, slot: Slot, site: Site, rejection: Rejection): string | Problem {
  const { value } = slot;
  const preceding = draft.text.slice(0, slot.start);
  const line = preceding.slice(preceding.lastIndexOf("\n") + 1);
  const document = inQuotedDocument(rejection);
  if (document !== undefined && document.rejection === undefined) {
    const lines = draft.pasted(document.start, document.end).split("\n");
    // In $( ), bash also ends a here-document at a line that only begins with the delimiter and continues with a
    // parenthesis.
    const ends = (one: string) =>
      one === document.delimiter || (one.startsWith(document.delimiter) && one.includes(")"));
    const isClosed = lines.some((line) => ends(line.replace(/^\t+/, "")));
    return isClosed ? { message: "it would end the here-document" } : value;
  }

  const problem = document?.rejection ?? rejection;
  if (!isPlainWord(value)) return problem;
  if (problem === rejections.backticks)
    return isArgumentAfter(line.slice(line.lastIndexOf("`") + 1), value) ? value : problem;
  if (problem === rejections.parameter) return /\$\{\w+(:?[-=+?]|[#%/])[^{}[]*$/.test(line) ? value : problem;
  if (problem === rejections.calculatedTest) {
    const isCompared =
      /\s(==?|!=|-[nzefd])\s+["']?$/.test(line) || /^["']?\s+(==?|!=|=~)\s/.test(draft.text.slice(slot.end));
    return isCompared ? value : problem;
  }

  if (problem.interpreter === undefined) return problem;

  const code = site.kind === "text" ? line : site.before.slice(site.before.lastIndexOf("\n") + 1);
  const isShell = /^(\w*sh|su|runuser|script|flock|source|\.|the remote shell)( |$)/.test(problem.interpreter);
  return (isShell ? isArgumentAfter(code, value) : isInString(code)) ? value : problem;
}

/** Whether a plain word that follows this part of a shell command is an ordinary argument. */
function isArgumentAfter(code: string, value: string): boolean {
  const text = `${code.replaceAll(valuePlaceholder, "$x")}${valuePlaceholder}`;
  const span = { start: text.length - 1, end: text.length, source: "", sourceStart: 0 };
  return ["", '"', "'"].some((closing) => {
    const sites = sitesInShell(text + closing, [span], "bash");
    const [site] = sites instanceof ScriptParseError ? [] : sites;
    return site !== undefined && !("message" in site.placement) && checkValue(site, [value]) === undefined;
  });
}

/** Whether this part of a line of code ends inside a string literal that cannot interpolate. */
export function isInString(code: string): boolean {
  return /^(?:[^"'`\\]|"[^"\\]*"|'[^'\\]*')*(?:"[^"\\${@]*|'[^'\\${]*)$/.test(code);
}
