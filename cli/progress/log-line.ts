import { stripVTControlCharacters } from "node:util";
import { type LogRecord, recordBytes } from "#api/logs/record.ts";
import { printable } from "#sdk/text.ts";
import { humanizeCommand } from "#sdk/workflows/commands.ts";

/** One line of output of a Run. */
export interface LogLine {
  readonly label: string;
  readonly stream: LogRecord["stream"];
  readonly text: string;
}

/** The text of a record, without its line end. Bytes that are not UTF-8 are replaced. */
export function recordText(record: LogRecord): string {
  return record.encoding === undefined
    ? humanizeCommand(record.message)
    : Buffer.from(recordBytes(record)).toString("utf8").trimEnd();
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: color sequences begin with one
const colors = /\u001b\[[\d;:]*m/;

/**
 * Sanitizes output for a terminal. Keeps colors if they are enabled, and removes other control sequences, which would
 * corrupt the display. For an overwritten line, such as a progress bar, keeps only the final text.
 */
export function terminalText(text: string, color: boolean): string {
  const visibleText = text.trimEnd().split("\r").at(-1) ?? "";
  if (!color || !colors.test(visibleText)) return plain(visibleText);

  const parts = visibleText.split(new RegExp(`(${colors.source})`));
  return `${parts.map((part, index) => (index % 2 === 1 ? part : plain(part))).join("")}\u001b[0m`;
}

/** A line that was overwritten more often is a progress bar. */
const maxQuotedReturns = 3;

/** Sanitizes a line that a summary quotes. A carriage return is escaped, because it often comes from a bad value. */
export function quotedText(text: string): string {
  const parts = text.trimEnd().split("\r");
  return plain(parts.length - 1 > maxQuotedReturns ? (parts.at(-1) ?? "") : parts.join("\r"));
}

function plain(text: string): string {
  return stripVTControlCharacters(text)
    .split("\t")
    .map((part) => printable(part))
    .join("\t");
}

/** The separator between the label and the text. It distinguishes system messages from program output. */
export const separator = (stream: LogRecord["stream"]) => (stream === "system" ? " * " : " | ");
