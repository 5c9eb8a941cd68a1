/** Finds the expressions in a script whose position does not accept a value from outside the workflow file. */
import { isObject } from "#util/json.ts";
import { under } from "#workflows/compile/field-error.ts";
import { membersOf } from "#workflows/compile/written-values.ts";
import type { GithubStep } from "#workflows/step-runner/protocol.ts";
import { spansOf } from "../expression.ts";
import { shellOf } from "../runner/shells.ts";
import { StepError } from "../runner/step-error.ts";
import { type Piece, trustedText } from "../runner/text.ts";
import { scriptOf } from "../runner/values/script.ts";
import { type Problem, type Triggers, warning } from "./model.ts";

/**
 * Runs the step runner's own check with a harmless word for each value. If that word is rejected, the position is the
 * cause.
 */
export function scriptWarnings({ run, shell = "" }: GithubStep, path: string, on: Triggers): Problem[] {
  if (typeof run !== "string" || spansOf(shell).length > 0) return [];

  const pieces: Piece[] = [];
  let from = 0;
  for (const { start, end, source } of spansOf(run)) {
    const isProbed = isOutside(source.trim(), on) && !isCondition(run.slice(from, start), run.slice(end));
    // A number is accepted in every position, so it stands for the values that are not known to come from outside.
    const piece = { value: isProbed ? "word" : "0", trusted: !isProbed, source: source.trim() };
    pieces.push(...trustedText(run.slice(from, start)), piece);
    from = end;
  }

  try {
    scriptOf([...pieces, ...trustedText(run.slice(from))], shellOf(trustedText(shell), () => true).language);
    return [];
  } catch (error) {
    if (!(error instanceof StepError)) throw error;

    const [, problem, advice = ""] = /^(line .* comes from outside .*)\. (Pass .*)$/s.exec(error.message) ?? [];
    // A value in arithmetic is almost always a number.
    if (problem === undefined || /arithmetic/.test(problem)) return [];
    return [warning(under(path, "run"), `this step fails for most values: ${problem}`, advice)];
  }
}

/** Only a plain reference is recognized, because any other expression might select a literal. */
function isOutside(source: string, on: Triggers): boolean {
  if (/^(vars|secrets|needs|github\.event)(\.[\w-]+)+$|^github\.(ref|ref_name|head_ref|base_ref|actor)$/.test(source))
    return true;
  // The caller of a reusable workflow usually passes a literal, and the options of a choice are literals.
  return (
    !Object.hasOwn(on, "workflow_call") &&
    membersOf(on.workflow_dispatch?.inputs).some(
      ([name, input]) => source === `inputs.${name}` && (!isObject(input) || (input.type ?? "string") === "string"),
    )
  );
}

/** In `if ${{ needs.a.outputs.changed }}; then`, the value is a boolean. */
const isCondition = (before: string, after: string): boolean =>
  /(\b(if|elif)|!|&&|\|\|) +$/.test(before.slice(-16))
    ? /^ *(;|&&|\|\||\n\s*then\b)/.test(after)
    : /^ *(&&|\|\|)/.test(after) && /(^|\n) *$/.test(before);
