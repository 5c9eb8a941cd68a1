/** The format of `$GITHUB_ENV`, `$GITHUB_OUTPUT`, `$GITHUB_PATH` and `$GITHUB_STATE`. */
import { type EntryLines, findInjection, injectionAdvice, singleLineEntries } from "#util/injected-entries.ts";
import { StepError } from "./step-error.ts";

/** The size limit of each file. */
export const maxFileBytes = 4 * 1024 * 1024;

/**
 * Parses lines of the form `NAME=VALUE`, and blocks that begin with `NAME<<DELIMITER`. Errors give a line number and
 * never quote the file, because a line might be a part of a secret.
 *
 * @param variable the name of the variable that holds the file's path, for error messages
 * @param outside values from outside the workflow file that the step might have written to the file
 */
export function parseEnvironmentFile(
  text: string,
  variable: string,
  outside: readonly string[] = [],
): [name: string, value: string][] {
  const content = text.replace(/^\uFEFF/, "");
  const lines = content.split("\n");
  const entries: [string, string][] = [];
  const positions: EntryLines[] = [];
  for (let index = 0; index < lines.length; index++) {
    const line = lines[index] ?? "";
    if (line === "") continue;

    const invalid = (problem: string) => new StepError(`line ${index + 1} of $${variable} ${problem}`);
    const separator = /=|<</.exec(line);
    if (separator === null) {
      throw invalid("is neither NAME=VALUE nor NAME<<DELIMITER. Use a delimiter for a value with several lines.");
    }

    const name = line.slice(0, separator.index);
    const rest = line.slice(separator.index + separator[0].length);
    if (name === "") throw invalid(`has no name before the ${separator[0]}`);
    if (separator[0] === "=") {
      entries.push([name, rest]);
      positions.push({ first: index, last: index });
      continue;
    }

    if (rest === "") throw invalid("has no delimiter after the <<");

    const end = lines.indexOf(rest, index + 1);
    if (end < 0)
      throw invalid("starts a value that does not end. Write the delimiter on a separate line after the value.");

    entries.push([name, lines.slice(index + 1, end).join("\n")]);
    positions.push({ first: index, last: end });
    index = end;
  }

  if (findInjection(lines, positions, outside) !== undefined) throw injectionError(variable, injectionAdvice);
  return entries;
}

/** Parses `$GITHUB_PATH`, which has one directory in each line. */
export function parsePathFile(text: string, outside: readonly string[]): string[] {
  const lines = text.split(/\r?\n/);
  if (findInjection(lines, singleLineEntries(lines), outside) !== undefined)
    throw injectionError("GITHUB_PATH", "Remove the line breaks.");
  return lines;
}

const injectionError = (variable: string, advice: string): StepError =>
  new StepError(
    `a value from outside the workflow file contains a line that would add an entry to $${variable}. ${advice}`,
  );
