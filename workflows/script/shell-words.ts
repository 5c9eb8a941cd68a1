import type { Span } from "../expressions/template.ts";
import { Cursor, type Rejection, ScriptParseError } from "./placement.ts";
import { valuePlaceholder } from "./shell-command.ts";
import { rejections, shellPlacements } from "./shell-placements.ts";

export type Dialect = "bash" | "sh";

/** A character that ends an unquoted word. Unlike `\s`, it excludes the spaces of Unicode. */
export const metacharacter = /[ \t\r\n;&|<>()]/;

/** Receives the pieces of a word as they are read. */
export interface WordSink {
  /** @param quoted whether the piece is quoted or substituted, so that the word is not a reserved word */
  append(text: string, quoted: boolean): void;
  /** Returns why an expression is not allowed at the current end of the word. */
  rejection(): Rejection | undefined;
}

/** Returns a sink that discards the word, for callers that only need to find its end. */
export function discardingSink(rejection?: Rejection): WordSink {
  return { append: () => {}, rejection: () => rejection };
}

/** Reads the pieces of words: quotes, expansions, substitutions. */
export abstract class ShellWords extends Cursor {
  protected readonly dialect: Dialect;

  constructor(text: string, spans: readonly Span[], dialect: Dialect) {
    super(text, spans);
    this.dialect = dialect;
  }

  /** Reads commands up to the closing parenthesis that matches `opened`, or to the end of the text. */
  protected abstract readList(opened: number | undefined): void;

  /** Reads a quoted or plain piece of a word. */
  protected readPiece(sink: WordSink): void {
    const { char } = this;
    if (char === "\\") {
      // A backslash at the end of a line only continues it.
      if (this.text[this.at + 1] === "\n") this.at += 2;
      else this.readEscape(sink);
    } else if (char === "'") this.readSingle(sink);
    else if (char === '"') this.readDouble(sink);
    else if (char === "`") this.readBackticks(sink);
    else if (char === "$") this.readDollar(sink, false);
    else {
      sink.append(char, false);
      this.at++;
    }
  }

  /**
   * Reads one character or expansion in double quotes or a here-document, where only `\`, `$` and backticks are
   * special.
   */
  protected readExpanded(sink: WordSink): void {
    const { char } = this;
    if (char === "\\") this.readEscape(sink);
    else if (char === "$") this.readDollar(sink, true);
    else if (char === "`") this.readBackticks(sink);
    else {
      sink.append(char, true);
      this.at++;
    }
  }

  private readEscape(sink: WordSink): void {
    if (this.spanAt(this.at + 1)) this.rejectNext(rejections.backslash);
    else {
      sink.append(this.text.slice(this.at + 1, this.at + 2), true);
      this.at += 2;
    }
  }

  private readDollar(sink: WordSink, inDoubleQuotes: boolean): void {
    if (this.startsWith("$'") && !inDoubleQuotes) this.readDollarSingle(sink);
    else if (this.startsWith('$"') && !inDoubleQuotes) {
      this.at++;
      this.readDouble(sink);
    } else {
      this.readExpansion(inDoubleQuotes);
      sink.append(valuePlaceholder, true);
    }
  }

  private readExpansion(inDoubleQuotes: boolean): void {
    const start = this.at;
    if (this.spanAt(start + 1)) this.rejectNext(rejections.dollar);
    else if (this.startsWith("$((")) this.readArithmetic("$((");
    else if (this.startsWith("$(")) {
      this.at += 2;
      this.readList(start);
    } else if (this.startsWith("${")) this.readParameter(inDoubleQuotes);
    else if (this.startsWith("$[")) this.readBrackets("$[", rejections.arithmetic);
    // Special variables such as `$$` have one character, so a following quote does not combine with the dollar sign.
    else this.at += /^\$[$!?#*@0-9-]/.test(this.text.slice(start, start + 2)) ? 2 : 1;
  }

  private readSingle(sink: WordSink): void {
    const start = this.at++;
    sink.append("", true);
    while (this.char !== "'") {
      if (this.done) this.fail("this single quote is not closed", start);
      if (this.spanAt()) {
        this.place(sink.rejection() ?? shellPlacements.single);
        sink.append(valuePlaceholder, true);
      } else sink.append(this.text[this.at++] ?? "", true);
    }

    this.at++;
  }

  /** Reads `$'...'`, in which a backslash escapes the next character. */
  private readDollarSingle(sink: WordSink): void {
    const start = this.at;
    if (this.dialect === "sh") {
      const advice = "Use printf, or run the script with bash.";
      throw new ScriptParseError(start, "$'...' means different things in different shells", advice);
    }

    this.at += 2;
    sink.append("", true);
    while (this.char !== "'") {
      if (this.done) this.fail("this single quote is not closed", start);
      if (this.spanAt()) {
        this.place(sink.rejection() ?? shellPlacements.dollarSingle);
        sink.append(valuePlaceholder, true);
      } else if (this.char === "\\") this.readEscape(sink);
      else sink.append(this.text[this.at++] ?? "", true);
    }

    this.at++;
  }

  private readDouble(sink: WordSink): void {
    const start = this.at++;
    sink.append("", true);
    while (this.char !== '"') {
      if (this.done) this.fail("this double quote is not closed", start);
      if (this.spanAt()) {
        this.place(sink.rejection() ?? shellPlacements.double);
        sink.append(valuePlaceholder, true);
      } else this.readExpanded(sink);
    }

    this.at++;
  }

  private readBackticks(sink: WordSink): void {
    const start = this.at++;
    while (this.char !== "`") {
      if (this.done) this.fail("this backtick is not closed", start);
      if (this.spanAt()) this.place(rejections.backticks);
      else if (this.char === "\\" && !this.spanAt(this.at + 1)) this.at += 2;
      else this.at++;
    }

    this.at++;
    sink.append(valuePlaceholder, true);
  }

  /** Reads `((...))` or `$((...))`. It does not guess if the text could also be a nested subshell. */
  protected readArithmetic(opening: "((" | "$(("): void {
    const start = this.at;
    this.at += opening.length;
    for (let depth = 0; ; ) {
      if (this.done) this.fail("this arithmetic expression is not closed", start);
      if (this.spanAt()) this.place(rejections.arithmetic);
      else if (this.char === "(") {
        depth++;
        this.at++;
      } else if (this.char === ")" && depth > 0) {
        depth--;
        this.at++;
      } else if (this.startsWith("))")) {
        this.at += 2;
        return;
      } else if (this.char === ")") {
        const advice = "If you meant a subshell, put a space between the two parentheses.";
        throw new ScriptParseError(start, `${opening} is ambiguous: it can start arithmetic or a subshell`, advice);
      } else this.readPiece(discardingSink(rejections.arithmetic));
    }
  }

  /** Reads the index of an array, or `$[...]`, the old form of `$((...))`. Both can contain blanks. */
  protected readBrackets(opening: "[" | "$[", rejection: Rejection): void {
    const start = this.at;
    this.at += opening.length;
    for (let depth = 1; depth > 0; ) {
      if (this.done) this.fail("this bracket is not closed", start);
      if (this.spanAt()) this.place(rejection);
      else if (this.char === "[" || this.char === "]") depth += this.text[this.at++] === "[" ? 1 : -1;
      else this.readPiece(discardingSink(rejection));
    }
  }

  /**
   * Reads `${...}`. Inside double quotes, as in `"${x:-it's}"`, POSIX shells treat a single quote as plain text, except
   * in operators that take a pattern. bash requires it to be closed.
   */
  private readParameter(inDoubleQuotes: boolean): void {
    const start = this.at;
    this.at += 2;
    const takesPattern = parameterWithPattern.test(this.text.slice(this.at, this.at + 256));
    const singleQuotes = this.dialect === "bash" || !inDoubleQuotes || takesPattern;
    while (this.char !== "}") {
      if (this.done) this.fail("this brace is not closed", start);
      if (this.spanAt()) this.place(rejections.parameter);
      else if (this.char === "'" && !singleQuotes) this.at++;
      else this.readPiece(discardingSink(rejections.parameter));
    }

    this.at++;
  }

  protected readComment(): void {
    const lineEnd = this.text.indexOf("\n", this.at);
    this.placeUntil(lineEnd < 0 ? this.end : Math.min(lineEnd, this.end), shellPlacements.double);
  }

  /** Rejects the expression that starts after this character. */
  private rejectNext(rejection: Rejection): void {
    this.at++;
    this.place(rejection);
  }

  protected fail(message: string, offset = this.at): never {
    const advice = "Fix the syntax at this position. A script that contains expressions must be parsable.";
    throw new ScriptParseError(offset, message, advice);
  }
}

/** A name with an optional index, followed by an operator that takes a pattern. */
const parameterWithPattern = /^[!#]?(?:[A-Za-z_][A-Za-z0-9_]*|[0-9]+|[@*#?$!-])(?:\[[^\]]*\])?[#%/^,]/;
