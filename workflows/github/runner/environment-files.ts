/** The format of `$GITHUB_ENV`, `$GITHUB_OUTPUT` and `$GITHUB_STATE`. */
import { StepError } from "./step-error.ts";

/** The size limit of each file. */
export const maxFileBytes = 4 * 1024 * 1024;

/**
 * Parses lines of the form `NAME=VALUE`, and blocks that begin with `NAME<<DELIMITER`. Errors give a line number and never quote the
 * file, because a line might be a part of a secret.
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
  const firstLines = new Set<number>();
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
    firstLines.add(index);
    if (separator[0] === "=") {
      entries.push([name, rest]);
      continue;
    }
    if (rest === "") throw invalid("has no delimiter after the <<");
    const end = lines.indexOf(rest, index + 1);
    if (end < 0)
      throw invalid("starts a value that does not end. Write the delimiter on a separate line after the value.");
    entries.push([name, lines.slice(index + 1, end).join("\n")]);
    index = end;
  }
  if (outside.some((value) => addsEntry(value, lines, firstLines))) {
    throw new StepError(
      `a value from outside the workflow file contains a line that would add an entry to $${variable}. ` +
        "Write the value as NAME<<DELIMITER, with a random delimiter.",
    );
  }
  return entries;
}

/**
 * Returns whether an entry begins in the middle of a value, which could set a variable such as `BASH_ENV`. A script that appends a value
 * as a list of entries has asked for them, so a value that itself begins an entry does not count.
 */
function addsEntry(value: string, lines: readonly string[], firstLines: ReadonlySet<number>): boolean {
  const [first = "", ...rest] = value.replace(/\n+$/, "").split("\n");
  if (rest.length === 0) return false;
  return lines.some((line, at) => {
    const isList = line === first && firstLines.has(at);
    if (isList || !line.endsWith(first)) return false;
    const isHere = rest.every((part, index) =>
      index === rest.length - 1 ? lines[at + 1 + index]?.startsWith(part) : lines[at + 1 + index] === part,
    );
    return isHere && rest.some((_, index) => firstLines.has(at + 1 + index));
  });
}
