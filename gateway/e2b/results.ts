/** Assembles the results of the code interpreter in E2B's format. */
import type { CodeEvent, CodeTable } from "#api/sessions/code.ts";
import { OperationFailedError } from "#sdk/sessions/errors.ts";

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

  /** Returns the result that consists of the parts since the last call. */
  finish({ isLastValue, table }: Extract<CodeEvent, { type: "result" }>): object {
    const result: Record<string, unknown> = { type: "result", is_main_result: isLastValue };
    const extra: Record<string, string> = {};
    for (const [format, text] of this.#formats) {
      const field = fieldNames.get(format);
      if (field === undefined) extra[format] = text;
      else result[field] = field === "text" ? unquote(text) : field === "json" ? parseLeniently(text) : text;
    }
    this.#formats.clear();
    this.#size = 0;
    return { ...result, ...(table && { data: columnsOf(table) }), ...(Object.keys(extra).length > 0 && { extra }) };
  }
}

/** E2B shows a string without its quotes. */
const unquote = (text: string): string => (/^(['"]).*\1$/s.test(text) ? text.slice(1, -1) : text);

const columnsOf = ({ columns, rows }: CodeTable): object =>
  Object.fromEntries(columns.map((name, index) => [name, rows.map((row) => row[index])]));

/** The code may label any text as JSON. */
function parseLeniently(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
