/**
 * The agent's copy of a log consists of numbered parts, and a long log loses the parts in its middle. Each part after
 * part 0 begins with a line that has its number, so a cursor stays valid when earlier parts are removed.
 */

/** Returns the first line of a part, with its newline. The line is not a log record. */
export const partHeading = (part: number): string => `{"part":${part}}\n`;

/** Returns the number of the part that a line begins, or undefined for any other line. */
export function parsePartHeading(line: string): number | undefined {
  const [, part] = /^\{"part":(\d{1,9})\}$/.exec(line) ?? [];
  return part === undefined ? undefined : Number(part);
}

/** A request header with the first part that the reader needs. The response can still contain earlier parts. */
export const firstPartHeader = "kruntimes-first-part";
