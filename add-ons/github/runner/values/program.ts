/** Values from outside in scripts for Python, Node.js and any other interpreter. */
import { parseJson } from "#util/json.ts";
import { inString as inNodeString, inTemplate, placeInNode } from "#workflows/script/node.ts";
import { type Placement, ScriptParseError } from "#workflows/script/placement.ts";
import { inString as inPythonString, placeInPython } from "#workflows/script/python.ts";
import { type Draft, isPlainWord, type Replacement, type Script, type Slot } from "./draft.ts";
import { isInString } from "./shell.ts";

const languages = {
  python: {
    place: placeInPython,
    inString: inPythonString,
    read: (name: string) => `__import__("os").environ["${name}"]`,
  },
  node: { place: placeInNode, inString: inNodeString, read: (name: string) => `process.env["${name}"]` },
} as const;

export function writeProgramValues(draft: Draft, language: "python" | "node" | "other"): Script {
  if (language === "other") return draft.finish(draft.slots.map((slot) => inUnknownLanguage(draft, slot)));

  const { place, inString, read } = languages[language];
  const placements = place(draft.text, draft.slots);
  if (placements instanceof ScriptParseError) throw placements;
  return draft.finish(
    draft.slots.map((slot, index) => {
      const placement = placements[index] as Placement;
      if (placement === inString) return wholeString(draft, slot, read) ?? partOfString(draft, slot);
      if ("message" in placement) throw draft.rejection(slot, placement);
      if (placement === inTemplate) return { ...slot, code: placement.write(draft.variable(slot.value)) };

      // A reference to a variable would turn the result of toJSON() into a string.
      const json = compactJson(slot.value);
      return { ...slot, code: json ?? placement.write(draft.variable(slot.value)) };
    }),
  );
}

/** Replaces a string literal that consists of the value, including its quotes. */
function wholeString(draft: Draft, slot: Slot, read: (name: string) => string): Replacement | undefined {
  const [, opening, quote] = /(?:^|[\s=(,[{:+])(r?("""|'''|"|'))$/.exec(draft.text.slice(0, slot.start)) ?? [];
  if (opening === undefined || quote === undefined || !draft.text.startsWith(quote, slot.end)) return undefined;

  const start = slot.start - opening.length;
  // In "say '${{ x }}'", the single quotes are part of a longer string.
  const line = draft.text.slice(draft.text.lastIndexOf("\n", start) + 1, start);
  const isNested =
    !/^(?:[^"'\\]|"[^"\\]*"|'[^'\\]*')*$/.test(line) || draft.text.slice(0, start).split(/"""|'''/).length % 2 === 0;
  return isNested ? undefined : { start, end: slot.end + quote.length, code: read(draft.variable(slot.value)) };
}

function partOfString(draft: Draft, slot: Slot): Replacement {
  const preceding = draft.text.slice(0, slot.start);
  // The braces of an f-string contain code.
  const isInField = /\{[^{}\n"']*$/.test(preceding) && /\b[rR]?[fFtT][rR]?["']/.test(preceding);
  if (!isInField && !preceding.endsWith("\\") && !/["'\\{}\p{Cc}\u2028\u2029]/u.test(slot.value))
    return { ...slot, code: slot.value };
  throw draft.rejection(slot, { message: "it could end the string that it is a part of" });
}

function inUnknownLanguage(draft: Draft, slot: Slot): Replacement {
  const line = draft.text.slice(draft.text.lastIndexOf("\n", slot.start) + 1, slot.start);
  if (isPlainWord(slot.value) && isInString(line)) return { ...slot, code: slot.value };
  throw draft.rejection(slot, { message: "this shell only accepts a simple word inside quotes" });
}

/** Returns JSON on one line, with no characters that could end a comment, or `undefined` if the value is not JSON. */
function compactJson(value: string): string | undefined {
  try {
    parseJson(value);
    // Only strings are encoded again, because large numbers would be rounded.
    const compact = value.replace(
      /"[^"\\]*(?:\\.[^"\\]*)*"|\s+/g,
      (token) => token.trim() && JSON.stringify(JSON.parse(token)),
    );
    return compact.replace(/[*\u2028\u2029]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`);
  } catch {
    return undefined;
  }
}
