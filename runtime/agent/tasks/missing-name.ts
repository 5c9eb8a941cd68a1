/** Returns undefined unless the project explains why a command or a Python module is missing. */
export type MissingAdvice = (name: string, isModule?: boolean) => string | undefined;

const reports = [
  /([\w.-]+): (?:command )?not found$/m,
  /Failed to spawn: `([\w.-]+)`/,
  /No module named '?(\w+)/,
  /env: ['‘]([\w.-]+)['’]: No such file/,
];

/** Returns the command or the Python module that a failed program did not find. */
export function missingName(stderr: string): string | undefined {
  const lines = stderr.split("\n").filter((line) => line.length <= 1000);
  return lines.flatMap((line) => reports.flatMap((report) => report.exec(line)?.[1] ?? [])).at(-1);
}
