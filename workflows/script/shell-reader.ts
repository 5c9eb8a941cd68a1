import type { Placement } from "./placement.ts";
import { inIndex, keywords, type ShellCommand, valuePlaceholder, type Word } from "./shell-command.ts";
import { ShellDocuments } from "./shell-documents.ts";
import { ShellList } from "./shell-list.ts";
import { rejections, shellPlacements } from "./shell-placements.ts";
import type { Site } from "./shell-values.ts";
import { metacharacter, type WordSink } from "./shell-words.ts";

const arithmeticOperators = new Set(["-eq", "-ne", "-lt", "-le", "-gt", "-ge"]);
const groupChanges: Readonly<Record<string, number>> = { "(": 1, ")": -1 };

/** Parses enough of a shell script to know how each expression is quoted and which command it belongs to. */
export class ShellReader extends ShellDocuments {
  /** The lists that are open, the innermost last. */
  readonly #lists: ShellList[] = [];

  /** For each expression, the command that it belongs to. */
  readonly sites: Site[] = [];
  /** The number of open lists at the point where the parentheses of an array or a pattern began. */
  #wordListDepth: number | undefined;
  /** Whether a here-document or a comment is being read. */
  #isInText = false;

  protected override readComment(): void {
    this.#isInText = true;
    super.readComment();
    this.#isInText = false;
  }

  override place(placement: Placement): void {
    const list = this.#lists.at(-1) ?? new ShellList();
    const isInList = this.#wordListDepth === this.#lists.length;
    const kind = isInList ? "list" : list.inPattern || this.#isInText ? "text" : "command";
    super.place(placement);
    this.sites.push({ placement, kind, command: list.command.copy(), before: list.word ?? "" });
  }

  readScript(): void {
    this.readList(undefined);
  }

  protected override readList(opened: number | undefined): void {
    const list = new ShellList();
    const wasInText = this.#isInText;
    this.#lists.push(list);
    this.#isInText = false;
    this.#readCommands(list, opened);
    this.#isInText = wasInText;
    this.#lists.pop();
  }

  #readCommands(list: ShellList, opened: number | undefined): void {
    while (!this.done) {
      const { char } = this;
      if (this.spanAt()) {
        this.place(list.rejection() ?? shellPlacements.unquoted);
        list.append(valuePlaceholder, true);
      } else if (isBlank(char)) {
        this.at++;
        this.#finishWord(list);
      } else if (this.#endsWord(list)) this.#finishWord(list);
      else if (char === "\n") this.#readLineEnd(list);
      else if (char === "[" && startsAssignment(list)) this.#readIndex(list);
      else if (char === "#" && list.word === undefined) this.readComment();
      else if (char === ")") {
        if (this.#readClosing(list, opened)) return;
      } else if (/[(<>;&|]/.test(char)) this.#readOperator(list);
      else this.readPiece(list);
    }

    this.#finishAtEnd(list, opened);
  }

  #readOperator(list: ShellList): void {
    if (this.char === "(") this.#readOpening(list);
    else if (this.char === "<" || this.char === ">") this.#readRedirection(list);
    else if (this.char === "&" && this.text[this.at + 1] === ">") {
      this.#finishWord(list);
      this.at++;
    } else this.#readSeparator(list);
  }

  /** Whether the current word ends here without a blank, and may change how the next character is read. */
  #endsWord({ word, command, inPattern }: ShellList): boolean {
    if (word === undefined) return false;
    if (this.char === "\n") return true;
    return this.char === "(" && command.atStart && !inPattern && (keywords.has(word) || ["for", "[["].includes(word));
  }

  #readIndex(sink: WordSink): void {
    this.readBrackets("[", inIndex);
    sink.append("[]", false);
  }

  /** Ends a list at the end of the script, where nothing may still be open. */
  #finishAtEnd(list: ShellList, opened: number | undefined): void {
    list.endCommand();
    if (opened !== undefined) this.fail("this parenthesis is not closed", opened);

    const [open] = list.documents;
    if (open !== undefined) this.fail(`the here-document is missing its closing line ${open.delimiter}`, open.offset);
  }

  /** Reads a closing parenthesis. Returns true if it ends the list, and false if it ends a case pattern. */
  #readClosing(list: ShellList, opened: number | undefined): boolean {
    this.#finishWord(list);
    const endsList = !list.closePattern();
    if (endsList && (opened === undefined || !list.complete)) {
      this.fail("this closing parenthesis has no matching opening parenthesis");
    }

    this.at++;
    return endsList;
  }

  #finishWord(list: ShellList): void {
    // This also applies to sh, which is bash on many systems.
    if (!list.finishWord()) return;

    this.#readTest(list.command);
    list.endCommand();
  }

  #readLineEnd(list: ShellList): void {
    this.at++;
    list.endCommand();
    const outer = this.#lists.slice(0, -1);
    if (outer.some(({ documents }) => documents.length > 0))
      this.fail("a here-document begins in the middle of another command");

    this.#isInText = true;
    for (const document of list.documents.splice(0)) this.readDocument(document);
    this.#isInText = false;
  }

  #readSeparator(list: ShellList): void {
    list.endCommand();
    if (this.startsWith(";;") || this.startsWith(";&")) {
      list.endBranch();
      this.at += this.startsWith(";;&") ? 3 : 2;
    } else this.at++;
  }

  #readOpening(list: ShellList): void {
    const { word } = list;
    const start = this.at;
    if (word === undefined && list.command.isHeaderOf({ text: "(", quoted: false })) list.endCommand();

    if (word === undefined && list.inPattern) {
      this.at++;
      list.hasPattern = true;
    } else if (
      word === undefined &&
      this.startsWith("((") &&
      (list.command.atStart || list.command.command === "for")
    ) {
      this.readArithmetic("((");
      list.endCommand();
    } else if (word === undefined && list.command.atStart) {
      this.at++;
      this.readList(start);
    } else if (word !== undefined && /[=@?*+!]$/.test(word)) {
      this.at++;
      const outer = this.#wordListDepth;
      this.#wordListDepth = this.#lists.length;
      this.#readWords(start, word.endsWith("=") ? "array" : "pattern", list);
      this.#wordListDepth = outer;
      list.append(valuePlaceholder, true);
    } else if (/^\(\s*\)/.test(this.text.slice(start, start + 64))) {
      // `name ()` defines a function, whose body is a command.
      this.at = this.text.indexOf(")", start) + 1;
      list.endCommand();
    } else this.fail("unexpected parenthesis");
  }

  #readRedirection(list: ShellList): void {
    if (list.word !== undefined && /^([0-9]+|\{\w+\})$/.test(list.word)) list.dropWord();

    this.#finishWord(list);
    if (this.text[this.at + 1] === "(" && this.dialect === "bash") this.#readProcess(list);
    else if (this.startsWith("<<<")) {
      this.at += 3;
      list.command.redirect("text");
    } else if (this.startsWith("<<")) list.documents.push(this.readDelimiter(list.command));
    else {
      list.command.redirect(this.startsWith(">&") ? "descriptor" : "file");
      this.at++;
      while (!this.spanAt() && /[<>&|]/.test(this.char)) this.at++;
    }
  }

  /** Reads `<(...)` or `>(...)`. */
  #readProcess(sink: WordSink): void {
    this.at += 2;
    this.readList(this.at - 2);
    sink.append(valuePlaceholder, true);
  }

  /** Reads the words of an array or an extended pattern, up to its closing parenthesis. */
  #readWords(opened: number, kind: "array" | "pattern", list: ShellList): void {
    let text = "";
    const sink: WordSink = {
      append: (more) => {
        text += more;
      },
      rejection: () => list.rejection(),
    };
    while (this.char !== ")") {
      if (this.done) this.fail("this parenthesis is not closed", opened);
      if (this.spanAt()) {
        this.place(sink.rejection() ?? shellPlacements.unquoted);
        text += valuePlaceholder;
      } else if (this.char === "(") {
        this.#readWords(this.at++, "pattern", list);
        text += valuePlaceholder;
      } else if (/[ \t\r\n]/.test(this.char)) {
        text = "";
        this.at++;
      } else if (this.char === "#" && text === "" && kind === "array") this.readComment();
      else if (this.char === "[" && text === "" && kind === "array") this.#readIndex(sink);
      else this.readPiece(sink);
    }

    this.at++;
  }

  /** Reads `[[ ... ]]`, in which `<`, `>`, `(`, `)`, `&&`, `||` and newlines are part of the test. */
  #readTest(command: ShellCommand): void {
    const start = this.at;
    const first = this.placements.length;
    for (;;) {
      const word = this.#readTestWord(command);
      if (word.text === "]]" && !word.quoted) break;
      if (this.done) this.fail("this [[ is not closed", start);
      if (word.text !== "" || word.quoted) command.add(word);

      this.at++;
    }

    if (!command.args.some((text) => arithmeticOperators.has(text))) return;

    for (let index = first; index < this.placements.length; index++) this.placements[index] = rejections.calculatedTest;
  }

  /** Reads up to the next character that separates the words of a test. */
  #readTestWord(command: ShellCommand): Word {
    let word: Word = { text: "", quoted: false };
    const sink: WordSink = {
      append: (text, quoted) => {
        word = { text: word.text + text, quoted: word.quoted || quoted };
      },
      rejection: () => command.rejection(word),
    };
    const isRegExp = command.args.at(-1) === "=~";
    for (let groups = 0; ; ) {
      if (this.spanAt()) {
        this.place(sink.rejection() ?? shellPlacements.unquoted);
        sink.append(valuePlaceholder, true);
      } else if (isRegExp && (groups > 0 ? metacharacter : /[(|]/).test(this.char)) {
        // A regular expression is one word, and its groups can contain any character.
        groups += groupChanges[this.char] ?? 0;
        sink.append(this.text[this.at++] ?? "", true);
      } else if (this.startsWith("<(") || this.startsWith(">(")) this.#readProcess(sink);
      else if (this.done || metacharacter.test(this.char)) return word;
      else if (this.char === "#" && word.text === "" && !word.quoted) this.readComment();
      else this.readPiece(sink);
    }
  }
}

/** Whether the current word is a name at a position where it can be assigned to. */
const startsAssignment = ({ word = "", command, inPattern }: ShellList): boolean =>
  command.atStart && !command.isRedirected && !inPattern && /^[A-Za-z_]\w*$/.test(word);

const isBlank = (char: string | undefined): boolean => char === " " || char === "\t" || char === "\r";
