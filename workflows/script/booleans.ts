/**
 * A script receives every value as a string. Python, JavaScript and a shell's `test` treat the string "false" as true,
 * so the code around a Boolean must show that the author expects a string.
 */
import type { Expression } from "../expressions/compile.ts";
import { isFalseText } from "../expressions/types.ts";
import type { Language } from "./language.ts";
import type { Placement, Rejection } from "./placement.ts";

/** How code uses a value that it neither compares with a string nor converts. */
export type BooleanUse =
  /** As a condition, as in `if VALUE:`. */
  | "tested"
  /** As in `VALUE == True`, which no string satisfies. */
  | "comparedWithBoolean"
  | "other";

/** The code before and after a value. */
type Form = readonly [before: RegExp, after: RegExp];

const anything = /(?:)/;

/** The only forms in which a Boolean is accepted. */
const explicitForms: readonly Form[] = [
  [/(?<![!\s])\s*$|^\s*$/, /^\s*(?:\.\w+\(\)\s*)*[!=]==?\s*(?:(["'`])(?:true|false)\1|\$\{\{)/],
  [/(?:(["'`])(?:true|false)\1|\}\})\s*[!=]==?\s*$/, anything],
  [anything, /^(?:\.\w+\(\))*\s+(?:not\s+)?in\s*[([{]\s*["']/],
  [/\b(?:loads|JSON\.parse|str|String)\(\s*$/, /^\s*\)/],
  [/["'`]\s*\+\s*$/, anything],
  [anything, /^\s*\+\s*["'`]/],
];

const booleanComparisons: readonly Form[] = [
  [anything, /^ *(?:[!=]==?|is|is not) *(?:True|False|true|false)\b/],
  [/\b(?:True|False|true|false) *(?:[!=]==?|is|is not) *$/, /^ *(?:[:;,)]|&&|\|\||(?:and|or|else)\b|\r?\n|$)/],
];

const tests: readonly Form[] = [
  [/\b(?:if|elif|while|assert) (?:.*\b(?:and|or) )?[ (]*$/, /^[ )]*(?:[:,]|(?:and|or|else)\b|\r?\n|$)/],
  [/(?:\bnot |!|\b(?:bool|Boolean)\() *$/, /^ *(?:[:;,)?]|&&|\|\||(?:and|or|else)\b|\r?\n|$)/],
  [/\b(?:if|while) *\((?:.*(?:&&|\|\|))? *$/, /^ *(?:\)|&&|\|\|)/],
  [/(?:[(,:]|[^!=<>]=|\breturn) *$/, /^ *(?:\?(?![?.])|&&)/],
];

/** Matches the start of a shell's test, up to its only operand. The group is the option that tests for empty text. */
const shellTestStart =
  /(?:^|[\n;&|(!]|\b(?:if|elif|while|until))\s*(?:test|\[|\[\[(?: [^\]\n]*(?:&&|\|\|))?) +(?:! +)?(-[nz] +)?"?$/;

const shellTestEnd = /^"? *(?:[\];]|&&|\|\||\r?\n|$)/;

function useInShell(before: string, after: string): BooleanUse | undefined {
  const start = shellTestEnd.test(after) ? shellTestStart.exec(before) : null;
  if (start === null) return undefined;
  return start[1] === undefined ? "tested" : "other";
}

const isShell = (language: Language): boolean => language === "bash" || language === "sh";

/** The number of characters to examine on each side of a value. */
const contextLength = 200;

/** Returns undefined if the value is used explicitly as a string, or if the rule does not apply to it. */
export function booleanUseOf(
  text: string,
  { start, end, types }: Expression,
  placement: Placement | undefined,
  language: Language,
): BooleanUse | undefined {
  if (types === undefined || placement === undefined) return undefined;

  const before = text.slice(Math.max(0, start - contextLength), start);
  const after = text.slice(end, end + contextLength);
  if (isShell(language)) return useInShell(before, after);
  if (!("isOperand" in placement)) return undefined;

  const has = (forms: readonly Form[]) => forms.some(([left, right]) => right.test(after) && left.test(before));
  if (has(explicitForms)) return undefined;
  if (has(booleanComparisons)) return "comparedWithBoolean";
  return has(tests) ? "tested" : "other";
}

/** Returns why a use is wrong for every value that the expression can have. */
export function booleanProblem(
  { source, tree, types }: Expression,
  use: BooleanUse | undefined,
  language: Language,
): Rejection | undefined {
  if (use === undefined) return undefined;

  const value = `\${{ ${source.trim().replace(/\s+/g, " ")} }}`;
  const type = types?.get(tree);
  const isBoolean = type === "boolean" || type === "booleanText";
  if (isShell(language)) {
    const message = 'this test only checks whether the text is empty, and neither "true" nor "false" is empty';
    return isBoolean ? { message, advice: `Write [ ${value} = true ].` } : undefined;
  }

  const [name, equals, parse, text] =
    language === "python" ? ["Python", "==", "json.loads", "str"] : ["JavaScript", "===", "JSON.parse", "String"];
  if (isBoolean) {
    return {
      message: `${name} receives this Boolean as the string "true" or "false", and treats both strings as true`,
      advice: `For a Boolean, write ${value} ${equals} "true" or ${parse}(${value}). For the string, write ${text}(${value}).`,
    };
  }

  if (use === "comparedWithBoolean") {
    return {
      message: `${name} receives this value as a string, which never equals a Boolean`,
      advice: `Write ${value} ${equals} "true".`,
    };
  }

  if (use !== "tested" || type !== "number") return undefined;
  return {
    message: `${name} receives this number as a string, and treats the string "0" as true`,
    advice: `Convert it with ${parse}(${value}).`,
  };
}

/** Checks a value whose type was not known in advance, such as an output or a result of `fromJSON`. */
export function falseValueProblem(value: unknown, uses: readonly BooleanUse[]): string | undefined {
  const isMisread = value === false ? uses.length > 0 : isFalseText(value) && uses.includes("tested");
  if (!isMisread) return undefined;
  return `the script would receive the string "${value}", and treat it as true. For a Boolean, compare the value with "true". To test whether it is empty, compare it with "".`;
}
