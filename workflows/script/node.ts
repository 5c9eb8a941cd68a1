import jsTokens, { type Token } from "js-tokens";
import type { Span } from "../expressions/template.ts";
import { type Placement, type Rejection, ScriptParseError } from "./placement.ts";

const write = (name: string) => `process.env["${name}"]`;
const inCode: Placement = { write, isOperand: true };
const inComment: Placement = { write };
export const inTemplate: Placement = { write: (name) => `\${process.env["${name}"]}` };

export const inString: Rejection = {
  message: "an expression cannot appear inside a quoted JavaScript string",
  advice:
    "Remove the quotes, because the value is already a string. To combine it with other text, use a template literal: `text ...`.",
};
const inRegExp: Rejection = {
  message: "an expression cannot appear inside a regular expression",
  advice: "Use new RegExp(...), and make sure that the value is a valid pattern.",
};
const afterBackslash: Rejection = {
  message: "the expression is preceded by a backslash",
  advice: "Use two backslashes for a literal backslash.",
};

const unclosed: Partial<Record<Token["type"], string>> = {
  StringLiteral: "string",
  NoSubstitutionTemplate: "template",
  TemplateTail: "template",
  RegularExpressionLiteral: "regular expression",
};

/**
 * Substitutes expressions in JavaScript. In code, the value becomes the string `process.env[...]`. In a template
 * literal, it is interpolated. Expressions in quoted strings and regular expressions are rejected.
 */
export function placeInNode(text: string, spans: readonly Span[]): readonly Placement[] | ScriptParseError {
  // An expression becomes a value, so it is read as a name of the same length.
  let masked = "";
  for (const { start, end } of spans) masked += text.slice(masked.length, start) + "_".repeat(end - start);
  masked += text.slice(masked.length);

  const placements: Placement[] = [];
  let offset = 0;
  for (const token of jsTokens(masked)) {
    const noun = "closed" in token && !token.closed && unclosed[token.type];
    if (noun) return new ScriptParseError(offset, `this ${noun} is not closed`, "Fix the syntax at this position.");

    const end = offset + token.value.length;
    for (let span = spans[placements.length]; span && span.start < end; span = spans[placements.length])
      placements.push(placementIn(token, isEscaped(masked, span.start)));
    offset = end;
  }

  return placements;
}

function isEscaped(text: string, offset: number): boolean {
  let start = offset;
  while (text[start - 1] === "\\") start--;
  return (offset - start) % 2 === 1;
}

function placementIn({ type }: Token, isAfterBackslash: boolean): Placement {
  if (type === "StringLiteral") return inString;
  if (type === "RegularExpressionLiteral") return inRegExp;
  if (type.includes("Template")) return isAfterBackslash ? afterBackslash : inTemplate;
  return type.endsWith("Comment") ? inComment : inCode;
}
