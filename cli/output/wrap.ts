import stringWidth from "fast-string-width";

/** Breaks a line between words, and indents the continuation lines. */
export function wrapLine(line: string, width: number): string[] {
  if (stringWidth(line) <= width) return [line];

  const indent = /^ */.exec(line)?.[0] ?? "";
  const [first = "", ...words] = line.slice(indent.length).split(" ");
  const lines: string[] = [];
  let current = indent + first;
  for (const word of words) {
    if (stringWidth(`${current} ${word}`) <= width) current += ` ${word}`;
    else {
      lines.push(current);
      current = `${indent}  ${word}`;
    }
  }

  return [...lines, current];
}
