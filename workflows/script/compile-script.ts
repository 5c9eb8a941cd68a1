import { RunSpec } from "#api/kinds/run.ts";
import { boundOf } from "#api/schema/kind.ts";
import { tooLong } from "#api/validation/rule.ts";
import type { FieldError } from "../compile/field-error.ts";
import type { Expression, Template } from "../expressions/compile.ts";
import { located } from "../expressions/position.ts";
import { type BooleanUse, booleanProblem, booleanUseOf } from "./booleans.ts";
import type { Language } from "./language.ts";
import { placeInNode } from "./node.ts";
import { type Placement, type Placer, type Rejection, ScriptParseError } from "./placement.ts";
import { placeInPython } from "./python.ts";
import { placeInShell, sitesInShell } from "./shell.ts";
import { shellOptions } from "./shell-options.ts";
import { shellPlacements } from "./shell-placements.ts";
import { namesProgram, type Site } from "./shell-values.ts";
import { arrayOf, isWords, type WordsForm } from "./words.ts";

export interface ScriptVariable {
  readonly name: string;
  readonly expression: Expression;
  /** The value is a list of words, in this form. */
  readonly words?: WordsForm;
  /** The positions in a shell script that the value must be checked against when it is known. */
  readonly sites?: readonly Site[];
  /** How the script uses the value, which decides whether the value may be false. */
  readonly uses?: readonly BooleanUse[];
}

/**
 * A script whose text does not depend on any value. Each expression is replaced with a reference to an environment
 * variable, so a value can never become code.
 */
export interface Script {
  /** The child Run's `source.inline`. */
  readonly source: string;
  /** The variables that it refers to, each with the expression that gives its value. */
  readonly variables: readonly ScriptVariable[];
  /** The text as the user wrote it, for messages. */
  readonly text: string;
}

export interface ScriptOptions {
  /** Names of variables that the step sets itself. */
  readonly taken?: Iterable<string>;
  /** Whether a failed command inside a pipeline ends a shell script. Defaults to true. */
  readonly pipefail?: boolean;
}

export type ScriptResult =
  | { readonly ok: true; readonly script: Script }
  | { readonly ok: false; readonly errors: readonly FieldError[] };

/** The maximum length of a Run's `source.inline`. */
const maxSource = boundOf(RunSpec.properties.source.properties.inline);

const placers: Readonly<Record<Exclude<Language, "other">, Placer>> = {
  bash: (text, spans) => placeInShell(text, spans, "bash"),
  sh: (text, spans) => placeInShell(text, spans, "sh"),
  python: placeInPython,
  node: placeInNode,
};

/**
 * Compiles a step's script. Shell scripts exit at the first failed command.
 *
 * @param path the field's path, such as `spec.jobs.build.steps[0].run`
 */
export function compileScript(
  template: Template,
  language: Language,
  path: string,
  { taken = [], pipefail = true }: ScriptOptions = {},
): ScriptResult {
  const { text, expressions } = template;
  const replaced =
    expressions.length === 0
      ? { ok: true as const, source: text, variables: [] }
      : replace(template, language, path, taken);
  if (!replaced.ok) return replaced;

  const arrays = replaced.variables.flatMap(({ name, words }) => (words === "array" ? [arrayOf(name)] : []));
  const source =
    language === "bash" || language === "sh"
      ? beginWith(replaced.source, arrays.join("") + shellOptions(language, replaced.source, pipefail))
      : replaced.source;
  if (source.length > maxSource) {
    const message = `the script has ${source.length} characters including its variables, but the limit is ${maxSource}`;
    const advice = "Move part of the script to a file, for example in a Git repository that the step checks out.";
    return { ok: false, errors: [tooLong(path, message, advice)] };
  }

  return { ok: true, script: { source, variables: replaced.variables, text } };
}

const unknown = {
  message: "expressions cannot be used in this script, because kruntimes cannot determine the script's language",
  advice:
    "Start the script with a line such as #!/bin/bash or #!/usr/bin/env python3, or use a Runtime with an interpreter.",
};

function replace(template: Template, language: Language, path: string, taken: Iterable<string>) {
  const { text, expressions } = template;
  if (language === "other")
    return { ok: false as const, errors: [located(path, text, expressions[0]?.start ?? 0, unknown)] };

  const placements = placers[language](text, expressions);
  if (placements instanceof ScriptParseError) {
    return { ok: false as const, errors: [located(path, text, placements.offset, placements)] };
  }

  const uses = expressions.map((expression, index) => booleanUseOf(text, expression, placements[index], language));
  const errors = expressions.flatMap((expression, index) => {
    const placement = placements[index];
    const problem =
      placement !== undefined && "message" in placement
        ? placement
        : (misplacedWords(expression, placement) ?? booleanProblem(expression, uses[index], language));
    return problem === undefined ? [] : [located(path, text, expression.start, problem)];
  });
  if (errors.length > 0) return { ok: false as const, errors };

  const { source, variables } = substitute(text, expressions, placements, namePrefix(text, taken), language);
  return { ok: true as const, source, variables: withUses(withSites(variables, template, language), template, uses) };
}

function withUses(
  variables: readonly ScriptVariable[],
  { expressions }: Template,
  allUses: readonly (BooleanUse | undefined)[],
): readonly ScriptVariable[] {
  if (allUses.every((use) => use === undefined)) return variables;
  return variables.map((variable) => {
    const isSame = (index: number) => expressions[index]?.source.trim() === variable.expression.source.trim();
    return { ...variable, uses: allUses.flatMap((use, index) => (use && isSame(index) ? use : [])) };
  });
}

function withSites(
  variables: readonly ScriptVariable[],
  { text, expressions }: Template,
  language: Language,
): readonly ScriptVariable[] {
  const allSites = language === "bash" || language === "sh" ? sitesInShell(text, expressions, language) : undefined;
  if (allSites === undefined || allSites instanceof ScriptParseError) return variables;
  return variables.map((variable) => {
    const isSame = (index: number) => expressions[index]?.source.trim() === variable.expression.source.trim();
    return { ...variable, sites: allSites.filter((_, index) => isSame(index)) };
  });
}

function misplacedWords(expression: Expression, placement: Placement | undefined): Rejection | undefined {
  if (placement === shellPlacements.unquoted || !isWords(expression)) return undefined;
  return {
    message: "words() can only be used in a shell script, outside quotes",
    advice: "Remove the quotes, or remove words() to pass the value as a single word.",
  };
}

/** Returns the unquoted expressions of a shell script, which are still treated as one word. */
export function unquotedValues({ text, expressions }: Template, language: Language | undefined): readonly Expression[] {
  if (expressions.length === 0 || (language !== "bash" && language !== "sh")) return [];

  const found = placers[language](text, expressions);
  if (found instanceof ScriptParseError) return [];
  return expressions.filter((expression, index) => found[index] === shellPlacements.unquoted && !isWords(expression));
}

/** Returns the expressions of a shell script that name the program of a launcher such as `sudo`. */
export function programValues({ text, expressions }: Template, language: Language | undefined): readonly Expression[] {
  if (expressions.length === 0 || (language !== "bash" && language !== "sh")) return [];

  const sites = sitesInShell(text, expressions, language);
  if (sites instanceof ScriptParseError) return [];
  return sites.flatMap((site, index) => (namesProgram(site) ? (expressions[index] ?? []) : []));
}

function substitute(
  text: string,
  expressions: readonly Expression[],
  placements: readonly Placement[],
  prefix: string,
  language: Language,
) {
  const variables: ScriptVariable[] = [];
  const names = new Map<string, string>();
  let source = "";
  let from = 0;
  for (const [index, expression] of expressions.entries()) {
    // An expression has the same value throughout the script, so one variable is enough.
    const key = expression.source.trim();
    const name = names.get(key) ?? `${prefix}${names.size + 1}`;
    if (!names.has(key)) {
      names.set(key, name);
      const form = language === "bash" ? "array" : "text";
      variables.push({ name, expression, ...(isWords(expression) && { words: form }) });
    }

    const placement = placements[index];
    if (placement === undefined || "message" in placement)
      throw new Error("internal error: an expression has no valid placement");

    const words = language === "bash" ? `"\${${name}_W[@]}"` : `\${${name}}`;
    source += text.slice(from, expression.start) + (isWords(expression) ? words : placement.write(name));
    from = expression.end;
  }

  return { source: source + text.slice(from), variables };
}

/** Returns `KRT_EXPR_`, extended until it collides with nothing in the script or the step's variables. */
function namePrefix(text: string, taken: Iterable<string>): string {
  const names = [...taken];
  let prefix = "KRT_EXPR_";
  for (let n = 2; text.includes(prefix) || names.some((name) => name.startsWith(prefix)); n++) prefix = `KRT_EXPR${n}_`;
  return prefix;
}

/** Prepends to an existing line, so that line numbers in shell messages match the user's script. */
function beginWith(source: string, begin: string): string {
  const lineEnd = source.indexOf("\n");
  if (!source.startsWith("#!")) return `${begin}${source}`;
  return lineEnd < 0 ? source : `${source.slice(0, lineEnd + 1)}${begin}${source.slice(lineEnd + 1)}`;
}
