/** A position in a file, counting from 1. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

/** A problem in a user's file. */
export interface Problem extends Position {
  readonly file: string;
  /** The problem, as a clause without a full stop. */
  readonly message: string;
  /** How to fix the problem, as a sentence. */
  readonly advice?: string | undefined;
}

/** Formats a problem as `file:line:column: message. Advice.`, which editors and terminals turn into a link. */
export function formatProblem({ file, line, column, message, advice }: Problem): string {
  return `${file}:${line}:${column}: ${message}${advice === undefined ? "" : `. ${advice}`}`;
}

/** Sorts problems by file and position, and removes duplicates. */
export function formatProblems(problems: readonly Problem[]): string[] {
  const files = [...new Set(problems.map(({ file }) => file))];
  const sorted = problems.toSorted(
    (a, b) => files.indexOf(a.file) - files.indexOf(b.file) || a.line - b.line || a.column - b.column,
  );
  return [...new Set(sorted.map(formatProblem))];
}

/** Files that cannot be run as they are. */
export class ManifestError extends Error {
  override readonly name = "ManifestError";
  readonly problems: readonly Problem[];
  /** What to do next, in addition to the advice of each problem. */
  readonly advice: string | undefined;

  constructor(problems: readonly Problem[], advice?: string) {
    super(formatProblems(problems).join("\n"));
    this.problems = problems;
    this.advice = advice;
  }
}

export const isSamePosition = (a: Problem, b: Problem): boolean =>
  a.file === b.file && a.line === b.line && a.column === b.column;
