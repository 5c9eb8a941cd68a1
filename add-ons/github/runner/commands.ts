/** Workflow commands: the lines such as `::set-output name=a::b` that a step prints to control the runner. */

export interface Command {
  readonly name: string;
  /** The names are in lower case. */
  readonly properties: ReadonlyMap<string, string>;
  readonly data: string;
}

/** The current syntax, and the syntax `##[name a=b;c=d]data` that preceded it. */
const syntaxes = [
  { open: "::", close: "::", separator: ",", inProperty: /%(25|0D|0A|3A|2C)/g, inData: /%(25|0D|0A)/g },
  { open: "##[", close: "]", separator: ";", inProperty: /%(25|0D|0A|3B|5D)/g, inData: /%(25|0D|0A|3B|5D)/g },
] as const;

/**
 * Parses a line without its line ending. The result can have any name, so the caller decides whether the command
 * exists.
 */
export function parseCommand(line: string): Command | undefined {
  const text = line.trimStart();
  const syntax = syntaxes.find(({ open }) => text.startsWith(open));
  const end = syntax === undefined ? -1 : text.indexOf(syntax.close, syntax.open.length);
  if (syntax === undefined || end < 0) return undefined;

  const [name = "", ...rest] = text.slice(syntax.open.length, end).split(" ");
  const properties = new Map<string, string>();
  for (const pair of rest.join(" ").trim().split(syntax.separator)) {
    const equals = pair.indexOf("=");
    if (equals <= 0) continue;

    properties.set(
      pair.slice(0, equals).toLowerCase(),
      pair.slice(equals + 1).replace(syntax.inProperty, decodeURIComponent),
    );
  }

  return { name, properties, data: text.slice(end + syntax.close.length).replace(syntax.inData, decodeURIComponent) };
}

/**
 * Returns the line for a command without properties. The data cannot end the line, so it cannot start another command.
 */
export function formatCommand(name: string, data: string): string {
  return `::${name}::${data.replace(/[%\r\n]/g, encodeURIComponent)}\n`;
}

/** Returns log lines for arbitrary text, and prevents them from being read as commands. */
export function plainLines(text: string): string {
  return `${text.replace(/^([^\S\r\n]*)(::|##\[)/gm, "$1| $2")}\n`;
}
