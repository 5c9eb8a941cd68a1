/** Assembles the results of the code interpreter in E2B's format. */

import type { CodeEvent, CodeTable } from "#api/sessions/code.ts";
import { OperationFailedError } from "#sdk/sessions/errors.ts";
import { parseJson } from "#util/json.ts";

/** A result is one line of JSON, so the gateway holds all of its formats in memory. */
const maxResultCharacters = 16 * 1024 * 1024;

const fieldNames = new Map([
  ["text/plain", "text"],
  ["text/html", "html"],
  ["text/markdown", "markdown"],
  ["text/latex", "latex"],
  ["image/svg+xml", "svg"],
  ["image/png", "png"],
  ["image/jpeg", "jpeg"],
  ["application/pdf", "pdf"],
  ["application/json", "json"],
  ["application/javascript", "javascript"],
]);

export class ResultBuilder {
  readonly #formats = new Map<string, string>();
  readonly #reserve: (bytes: number) => void;
  #size = 0;
  #reserved = 0;

  constructor(reserve: (bytes: number) => void) {
    this.#reserve = reserve;
  }

  /** @throws OperationFailedError if the result is too large */
  add({ format, text }: Extract<CodeEvent, { type: "part" }>): void {
    this.#size += format.length + text.length;
    if (this.#size > maxResultCharacters) {
      const message = `a result has more than ${maxResultCharacters} characters; write large data to a file`;
      throw new OperationFailedError("Invalid", message);
    }

    this.#reserve(Math.max(0, this.#size - this.#reserved));
    this.#reserved = Math.max(this.#reserved, this.#size);
    this.#formats.set(format, (this.#formats.get(format) ?? "") + text);
  }

  /** Returns the result that consists of the parts since the last call, as JSON. */
  finish({ isLastValue, table }: Extract<CodeEvent, { type: "result" }>): string {
    const result: Record<string, unknown> = { type: "result", is_main_result: isLastValue };
    const extra: Record<string, string | number> = {};
    let json = "";
    for (const [format, text] of this.#formats) {
      const field = fieldNames.get(format);
      if (field === undefined) extra[format] = text;
      else if (field === "json") json = `,"json":${embeddable(text)}`;
      else result[field] = field === "text" ? unquote(text) : text;
    }

    this.#formats.clear();
    this.#size = 0;
    if (table !== undefined) result.data = columnsOf(table);
    if (table !== undefined && table.rows.length < table.totalRows) extra.total_rows = table.totalRows;
    if (Object.keys(extra).length > 0) result.extra = extra;
    return `${JSON.stringify(result).slice(0, -1)}${json}}`;
  }
}

/** E2B shows a string without its quotes. */
const unquote = (text: string): string => (/^(['"]).*\1$/s.test(text) ? text.slice(1, -1) : text);

/** A repeated name gets the column's position as a suffix, so that it does not replace the earlier column. */
function columnsOf({ columns, rows }: CodeTable): object {
  // The code can forge a table, and padding its short rows could take gigabytes.
  if (rows.some((row) => row.length !== columns.length))
    throw new OperationFailedError("Invalid", "a table has a row that does not match its columns");

  const data = new Map<string, unknown>();
  for (const [index, column] of columns.entries()) {
    let name = column;
    while (data.has(name)) name += `.${index}`;
    data.set(
      name,
      rows.map((row) => row[index]),
    );
  }

  return Object.fromEntries(data);
}

/**
 * Keeps the code's own JSON, because encoding it again would round numbers. Text that is only labeled as JSON becomes a
 * string.
 */
function embeddable(text: string): string {
  try {
    parseJson(text);
    return text.replace(/[\r\n]/g, " ");
  } catch {
    return JSON.stringify(text);
  }
}
