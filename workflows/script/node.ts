import type { Span } from "../expressions/template.ts";
import { Cursor, type Placement, placed, type Rejection, ScriptParseError } from "./placement.ts";

const write = (name: string) => `process.env["${name}"]`;
const inCode: Placement = { write, isOperand: true };
const inComment: Placement = { write };
export const inTemplate: Placement = { write: (name) => `\${process.env["${name}"]}` };

export const inString: Rejection = {
  message: "an expression cannot appear inside a quoted JavaScript string",
  advice:
    "Remove the quotes, because the value is already a string. To combine it with other text, use a template literal: `text ...`.",
};
const inRegExp: Rejection = {
  message: "an expression cannot appear inside a regular expression",
  advice: "Use new RegExp(...), and make sure that the value is a valid pattern.",
};
const afterBackslash: Rejection = {
  message: "the expression is preceded by a backslash",
  advice: "Use two backslashes for a literal backslash.",
};

/** Words after which a slash begins a regular expression. */
const beforeRegExp = new Set(
  "return typeof instanceof in of new delete void throw case do else yield await".split(" "),
);

/**
 * Substitutes expressions in JavaScript. In code, the value becomes the string `process.env[...]`. In a template
 * literal, it is interpolated. Expressions in quoted strings and regular expressions are rejected.
 */
export function placeInNode(text: string, spans: readonly Span[]): readonly Placement[] | ScriptParseError {
  const reader = new NodeReader(text, spans);
  return placed(reader, () => reader.readCode());
}

class NodeReader extends Cursor {
  /** The last word or symbol of code, which distinguishes a division from a regular expression. */
  #last = "";

  /** Reads code to the end of the text, or to the closing brace that matches `opened`. */
  readCode(opened?: number): void {
    for (let depth = 0; ; ) {
      if (this.done) {
        if (opened === undefined) return;
        throw new ScriptParseError(opened, "this brace is not closed", "Fix the syntax at this position.");
      }

      if (opened !== undefined && this.char === "}" && depth === 0) {
        this.at++;
        return;
      }

      if (!this.spanAt() && this.char === "{") depth++;
      else if (this.char === "}") depth--;

      this.#readPiece();
    }
  }

  #readPiece(): void {
    const { char } = this;
    if (this.spanAt()) {
      this.place(inCode);
      this.#last = ")";
    } else if (this.startsWith("//")) this.#readComment("\n", 0);
    else if (this.startsWith("/*")) this.#readComment("*/", 2);
    else if (char === '"' || char === "'") this.#readString(char);
    else if (char === "`") this.#readTemplate();
    else if (char === "/" && this.#regExpHere()) this.#readRegExp();
    else if (/[\p{L}\p{N}_$]/u.test(char)) {
      const start = this.at;
      while (!this.done && !this.spanAt() && /[\p{L}\p{N}_$]/u.test(this.char)) this.at++;
      this.#last = this.text.slice(start, this.at);
    } else {
      if (!/\s/.test(char)) this.#last = char;

      this.at++;
    }
  }

  #readComment(close: string, extra: number): void {
    const found = this.text.indexOf(close, this.at + 2);
    this.placeUntil(found < 0 ? this.end : found + extra, inComment);
  }

  #readString(quote: string): void {
    const start = this.at++;
    while (this.char !== quote) {
      if (this.done || this.char === "\n") {
        throw new ScriptParseError(start, "this string is not closed", "Fix the syntax at this position.");
      }

      if (this.spanAt()) this.place(inString);
      else if (this.char === "\\" && !this.spanAt(this.at + 1)) this.at += 2;
      else this.at++;
    }

    this.at++;
    this.#last = ")";
  }

  #readTemplate(): void {
    const start = this.at++;
    while (this.char !== "`") {
      if (this.done)
        throw new ScriptParseError(start, "this template is not closed", "Fix the syntax at this position.");
      if (this.spanAt()) this.place(inTemplate);
      else if (this.char === "\\") {
        if (this.spanAt(this.at + 1)) {
          this.at++;
          this.place(afterBackslash);
        } else this.at += 2;
      } else if (this.startsWith("${")) {
        this.at += 2;
        this.#last = "{";
        this.readCode(start);
      } else this.at++;
    }

    this.at++;
    this.#last = ")";
  }

  /** A slash divides after a value and begins a regular expression elsewhere. */
  #regExpHere(): boolean {
    if (beforeRegExp.has(this.#last)) return true;
    return !/[\p{L}\p{N}_$)\]}]$/u.test(this.#last);
  }

  #readRegExp(): void {
    const start = this.at++;
    for (let inClass = false; inClass || this.char !== "/"; ) {
      if (this.done || this.char === "\n") {
        throw new ScriptParseError(start, "this regular expression is not closed", "Fix the syntax at this position.");
      }

      if (this.spanAt()) {
        this.place(inRegExp);
        continue;
      }

      if (this.char === "[") inClass = true;
      else if (this.char === "]") inClass = false;

      this.at += this.char === "\\" && !this.spanAt(this.at + 1) ? 2 : 1;
    }

    this.at++;
    this.#last = ")";
  }
}
