import { type Placement, type Rejection, ScriptParseError } from "./placement.ts";
import type { ShellCommand } from "./shell-command.ts";
import { rejections, shellPlacements } from "./shell-placements.ts";
import { discardingSink, metacharacter, ShellWords } from "./shell-words.ts";

/** A here-document that `<<` has introduced. Its text starts on the next line. */
export interface HereDocument {
  readonly delimiter: string;
  /** Whether any part of the delimiter is quoted, which disables substitution. */
  readonly quoted: boolean;
  /** Set for `<<-`, which strips leading tabs. */
  readonly stripTabs: boolean;
  /** The offset of the `<<` operator. */
  readonly offset: number;
  /** The command that reads the document. It is complete by the time the text starts. */
  readonly command: ShellCommand;
}

/** The offsets of a here-document's operator, and of the start and end of its text. */
type Extent = Readonly<Record<"offset" | "start" | "end", number>> & {
  readonly delimiter: string;
  /** Set if the command reads the here-document as code. */
  readonly rejection: Rejection | undefined;
};

/** Returns the here-document with a quoted delimiter that caused an expression to be rejected. */
export const inQuotedDocument = (placement: Placement): Extent | undefined =>
  "document" in placement ? (placement.document as Extent) : undefined;

/** Reads here-documents. */
export abstract class ShellDocuments extends ShellWords {
  /** Reads the `<<` or `<<-` operator and the word after it. */
  protected readDelimiter(command: ShellCommand): HereDocument {
    const offset = this.at;
    this.at += 2;
    const stripTabs = this.char === "-";
    if (stripTabs) this.at++;

    while (this.char === " " || this.char === "\t") this.at++;
    const start = this.at;
    let delimiter = "";
    while (!this.done && !metacharacter.test(this.char)) {
      if (this.spanAt()) throw new ScriptParseError(this.at, rejections.delimiter.message, rejections.delimiter.advice);
      if (this.char === "'" || this.char === '"') delimiter += this.readQuotedDelimiter(this.char);
      else {
        if (this.char === "\\") this.at++;

        delimiter += this.text[this.at++] ?? "";
      }
    }

    const quoted = /['"\\]/.test(this.text.slice(start, this.at));
    return { delimiter, quoted, stripTabs, offset, command };
  }

  private readQuotedDelimiter(quote: string): string {
    const start = ++this.at;
    while (!this.done && this.char !== quote) {
      if (this.spanAt()) throw new ScriptParseError(this.at, rejections.delimiter.message, rejections.delimiter.advice);

      this.at++;
    }

    return this.text.slice(start, this.at++);
  }

  /** Reads the text of a here-document, from the start of its first line to the end of its last. */
  protected readDocument(document: HereDocument): void {
    const { bodyEnd, next } = this.endOf(document);
    const rejection = document.command.inputRejection();
    if (document.quoted) {
      const placement = {
        ...rejections.quotedDocument,
        document: { offset: document.offset, start: this.at, end: bodyEnd, delimiter: document.delimiter, rejection },
      };
      this.placeUntil(bodyEnd, placement);
    } else {
      const outerEnd = this.end;
      this.end = bodyEnd;
      while (!this.done) {
        if (this.spanAt()) this.place(rejection ?? shellPlacements.double);
        else this.readExpanded(discardingSink());
      }

      this.end = outerEnd;
    }

    this.at = next;
  }

  /** Finds the end of a here-document. As in bash, lines are compared literally, even inside an open substitution. */
  private endOf({ delimiter, quoted, stripTabs, offset }: HereDocument): { bodyEnd: number; next: number } {
    let joined = "";
    for (let lineStart = this.at; lineStart < this.end; ) {
      const newline = this.text.indexOf("\n", lineStart);
      const lineEnd = newline < 0 ? this.end : Math.min(newline, this.end);
      const raw = this.text.slice(lineStart, lineEnd);
      const line = joined + (stripTabs && joined === "" ? raw.replace(/^\t+/, "") : raw);
      if (line === delimiter) return { bodyEnd: lineStart, next: Math.min(lineEnd + 1, this.end) };

      // In an unquoted document, a trailing backslash joins a line with the next before they are compared.
      joined = !quoted && /(^|[^\\])(\\\\)*\\$/.test(raw) ? line.slice(0, -1) : "";
      lineStart = lineEnd + 1;
    }

    return this.fail(`the here-document is missing its closing line ${delimiter}`, offset);
  }
}
