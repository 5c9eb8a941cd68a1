import { shellArgument } from "#util/shell-quote.ts";

const width = 80;
const continuation = " \\";

/**
 * Formats an indented command for pasting, and breaks it with backslashes if it exceeds 80 columns.
 *
 * @param groups the arguments that stay on one line, such as a flag and its value
 */
export function commandLines(command: string, groups: readonly (readonly string[])[]): string[] {
  const parts = groups.filter((words) => words.length > 0).map((words) => words.map(shellArgument).join(" "));
  const lines: string[] = [];
  let line = `  ${command}`;
  for (const [index, part] of parts.entries()) {
    const reserved = index === parts.length - 1 ? 0 : continuation.length;
    if (`${line} ${part}`.length + reserved <= width) {
      line += ` ${part}`;
    } else {
      lines.push(line + continuation);
      line = `    ${part}`;
    }
  }

  return [...lines, line];
}
