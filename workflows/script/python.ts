import type { Span } from "../expressions/template.ts";
import { Cursor, type Placement, placed, type Rejection, ScriptParseError } from "./placement.ts";

/** Valid wherever Python takes a value; needs no import. */
const write = (name: string) => `__import__("os").environ["${name}"]`;
const inCode: Placement = { write, isOperand: true };

/** A comment ends with its line, and the reference has no line break. */
const inComment: Placement = { write };

export const inString: Rejection = {
  message: "an expression cannot appear inside a Python string",
  advice:
    'Remove the quotes, because the value is already a string. To combine it with other text, use +: "v" + EXPRESSION.',
};

const stringStart = /[rRbBuUfFtT]{0,2}("""|'''|"|')/y;

/**
 * Substitutes expressions in Python. In code, the value becomes the string `os.environ[...]`. Expressions in strings
 * are rejected. This includes f-strings, whose text and code parts would need different forms of the value.
 */
export function placeInPython(text: string, spans: readonly Span[]): readonly Placement[] | ScriptParseError {
  const reader = new PythonReader(text, spans);
  return placed(reader, () => reader.readCode());
}

class PythonReader extends Cursor {
  readCode(): void {
    while (!this.done) this.#readPiece(inCode);
  }

  #readPiece(placement: Placement): void {
    if (this.spanAt()) this.place(placement);
    else if (this.char === "#") {
      const lineEnd = this.text.indexOf("\n", this.at);
      this.placeUntil(lineEnd < 0 ? this.end : lineEnd, inComment);
    } else if (this.#stringHere()) this.#readString();
    else if (/[\p{L}\p{N}_]/u.test(this.char)) {
      while (!this.done && !this.spanAt() && /[\p{L}\p{N}_]/u.test(this.char)) this.at++;
    } else this.at++;
  }

  /**
   * Reports whether a string starts here. Names are read whole, so the end of a name is never mistaken for a prefix.
   */
  #stringHere(): boolean {
    stringStart.lastIndex = this.at;
    return stringStart.test(this.text);
  }

  #readString(): void {
    const start = this.at;
    stringStart.lastIndex = start;
    const [whole = "", quote = ""] = stringStart.exec(this.text) ?? [];
    const formatted = /[fFtT]/.test(whole.slice(0, -quote.length));
    this.at += whole.length;
    while (!this.startsWith(quote)) {
      if (this.done || (quote.length === 1 && this.char === "\n")) {
        throw new ScriptParseError(start, "this string is not closed", "Fix the syntax at this position.");
      }

      if (this.spanAt()) this.place(inString);
      else if (this.char === "\\" && !this.spanAt(this.at + 1)) this.at += 2;
      else if (formatted && this.startsWith("{{")) this.at += 2;
      else if (formatted && this.char === "{") this.#readField(start);
      else this.at++;
    }

    this.at += quote.length;
  }

  /** Reads `{...}` in an f-string. It is code, in which the same quotes may appear again. */
  #readField(start: number): void {
    this.at++;
    for (let depth = 1; depth > 0; ) {
      if (this.done) throw new ScriptParseError(start, "this string is not closed", "Fix the syntax at this position.");
      if (this.char === "{") depth++;
      else if (this.char === "}") depth--;
      if (/[{}]/.test(this.char) && !this.spanAt()) this.at++;
      else this.#readPiece(inString);
    }
  }
}
