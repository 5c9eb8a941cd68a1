/**
 * Rejects phrases that have a plainer or more common equivalent, in the docs and in the product's messages. Words that are often
 * correct, such as "says" or "place", are left to reviewers.
 */
import { parseSync, Visitor } from "rolldown/utils";
import type { Finding } from "./architecture.ts";

/** Each space in a pattern also matches a line break. */
const phrases = Object.entries({
  "of (its|their) own": '"dedicated" or "separate"',
  "of ours": '"kruntimes" or "built-in"',
  "goes on(?! to\\b)": '"continues" or "resumes"',
  "(is|are) gone": '"is deleted" or "is removed"',
  "at work": '"running"',
  "(stands|lies) in(?! for\\b)": '"appears in" or "is in"',
  "by itself": '"automatically"',
  anew: '"again"',
  "mend(s|ed|ing)?": '"fix"',
  "refuses|refusals?": '"rejects" or "denies"',
  "(?<!all )rights": '"permissions"',
  "a text(?=[.,;:)]|$| (is|that|or|and|with)\\b)": '"a string"',
  "(?<!there (\\w+ )?)is no(?= (?!longer|more|less|\\w+ than)\\w)": '"is not a"',
}).map(([pattern, instead]) => ({
  pattern: new RegExp(`\\b(?:${pattern.replaceAll(" ", "\\s+")})\\b`, "gi"),
  instead,
}));

/** Tests and generated code are not checked, and neither is this file, which has to spell out the phrases. */
const skipped = /^(test|workflows\/github)\/|(^|\/)testing\/|\.(test|gen)\.tsx?$|^scripts\/lint\/wording\.ts$/;

export function checkWording(file: string, text: string): Finding[] {
  if (skipped.test(file)) return [];
  if (file.endsWith(".md")) return findPhrases(file, withoutQuotedCode(text));
  if (/^sdk\/python\/src\/.*\.py$|\.proto$/.test(file)) return findPhrases(file, text);
  // Parsing is the slow part, so it is done only for files that contain a phrase somewhere.
  if (!/\.(tsx?|mjs)$/.test(file) || findPhrases(file, text).length === 0) return [];
  return findPhrases(file, onlyStrings(file, text));
}

function findPhrases(file: string, text: string): Finding[] {
  return phrases
    .flatMap(({ pattern, instead }) =>
      [...text.matchAll(pattern)].map(({ 0: phrase, index }) => ({
        file,
        line: text.slice(0, index).split("\n").length,
        message: `write ${instead} instead of "${phrase.replace(/\s+/g, " ")}"`,
      })),
    )
    .sort((a, b) => a.line - b.line);
}

/** Hides text but keeps its line breaks, so that line numbers stay correct. No phrase matches across the filler. */
const hide = (text: string) => text.replace(/[^\n]/g, "\0");

/** Hides code spans, and the test titles that follow the name of a test file in a table. */
function withoutQuotedCode(markdown: string): string {
  return markdown.replace(/`[^`\n]+\.test\.tsx?`: [^|\n]*|`[^`\n]+`/g, hide);
}

/** Hides everything except string literals, template literals and JSX text. */
function onlyStrings(file: string, source: string): string {
  const spans: { start: number; end: number }[] = [];
  // A single word is a key or an identifier, not a message.
  const add = ({ start, end }: { start: number; end: number }) => {
    if (/\s/.test(source.slice(start, end))) spans.push({ start, end });
  };
  new Visitor({ Literal: add, TemplateElement: add, JSXText: add }).visit(parseSync(file, source).program);
  let result = "";
  for (const { start, end } of spans.sort((a, b) => a.start - b.start)) {
    result += hide(source.slice(result.length, start)) + source.slice(start, end);
  }
  return result;
}
