import type { Rejection } from "./placement.ts";
import { ShellCommand, type Word } from "./shell-command.ts";
import type { HereDocument } from "./shell-documents.ts";
import type { WordSink } from "./shell-words.ts";

/** The current part of a `case`: before `in`, in a pattern, or in a branch's commands. */
type CasePart = "word" | "pattern" | "body";

/**
 * The state while reading a list of commands, with the current word, the current command and the open `case`
 * statements.
 */
export class ShellList implements WordSink {
  /** Here-documents whose texts begin on the next line. */
  readonly documents: HereDocument[] = [];
  command = new ShellCommand();
  #word: Word | undefined;
  readonly #cases: CasePart[] = [];
  /** Whether a branch's patterns have begun, after which `esac` is a pattern too. */
  hasPattern = false;

  /** The current word, or `undefined` between words. */
  get word(): string | undefined {
    return this.#word?.text;
  }

  /** Whether a pattern of a case is being read. */
  get inPattern(): boolean {
    return this.#cases.at(-1) === "pattern";
  }

  /** Whether the list may end here. */
  get complete(): boolean {
    return this.documents.length === 0 && this.#cases.length === 0;
  }

  append(text: string, quoted: boolean): void {
    this.#word ??= { text: "", quoted: false };
    this.#word.text += text;
    this.#word.quoted ||= quoted;
  }

  rejection(): Rejection | undefined {
    // A case pattern is only compared, whatever it contains.
    return this.inPattern ? undefined : this.command.rejection(this.#word ?? { text: "", quoted: false });
  }

  /** Discards the current word, which was not part of the command. */
  dropWord(): void {
    this.#word = undefined;
  }

  /** Completes the current word. Returns whether it is `[[`, which opens a test. */
  finishWord(): boolean {
    const word = this.#word;
    this.#word = undefined;
    if (word === undefined) return false;

    const part = this.#cases.at(-1);
    if (part === "word" && word.text === "in" && this.command.args.length >= 1) {
      this.#cases[this.#cases.length - 1] = "pattern";
      this.command = new ShellCommand();
      return false;
    }

    if (part === "pattern") {
      if (word.text === "esac" && !word.quoted && !this.hasPattern) this.#cases.pop();
      else this.hasPattern = true;
      return false;
    }

    if (this.command.isHeaderOf(word)) this.command = new ShellCommand();

    const starts = this.command.atStart && !word.quoted;
    if (starts && part === "body" && word.text === "esac") this.#cases.pop();

    this.command.add(word);
    if (starts && this.command.command === "case") this.#cases.push("word");
    return starts && this.command.command === "[[";
  }

  /** Completes the current command. A `case` continues across lines. */
  endCommand(): void {
    if (this.inPattern) this.finishWord();
    else {
      this.finishWord();
      if (this.#cases.at(-1) !== "word") this.command = new ShellCommand();
    }
  }

  /** Handles a parenthesis that may close a pattern and start a branch's commands. Returns whether it did. */
  closePattern(): boolean {
    if (!this.inPattern) return false;

    this.#cases[this.#cases.length - 1] = "body";
    this.hasPattern = false;
    this.command = new ShellCommand();
    return true;
  }

  /**
   * Handles `;;`, `;&` or `;;&`, after which the next pattern follows. In `esac;;`, the operator belongs to the
   * enclosing case.
   */
  endBranch(): void {
    if (this.#cases.length > 0) this.#cases[this.#cases.length - 1] = "pattern";
  }
}
