import { invalid } from "#api/validation/rule.ts";
import type { FieldError } from "../compile/field-error.ts";

/** A position in the value of a field. Both numbers start at 1, and columns count UTF-16 units, as in editors. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

/** The maximum length of a line in an excerpt. */
const excerptWidth = 100;

export function positionAt(text: string, offset: number): Position {
  const before = text.slice(0, offset);
  return { line: before.split("\n").length, column: offset - before.lastIndexOf("\n") };
}

/**
 * Formats an error at a position in a field as `LINE:COLUMN: message`. The advice is followed by the source line with a
 * caret under the position. Long lines are truncated around the position, and a tab counts as one column.
 */
export function located(
  path: string,
  text: string,
  offset: number,
  problem: { readonly message: string; readonly advice?: string | undefined },
): FieldError {
  const { line, column } = positionAt(text, offset);
  const excerpt = excerptOf(text.split("\n")[line - 1] ?? "", column - 1);
  const advice = problem.advice === undefined ? "Fix the error at this position:" : problem.advice;
  return invalid(path, `${line}:${column}: ${problem.message}`, `${advice}\n${excerpt}`);
}

function excerptOf(line: string, at: number): string {
  const full = line.replace(/\r$/, "").replace(/\s/g, " ");
  const from = Math.max(0, Math.min(at - excerptWidth / 2, full.length - excerptWidth));
  return `    ${full.slice(from, from + excerptWidth)}\n    ${" ".repeat(at - from)}^`;
}
