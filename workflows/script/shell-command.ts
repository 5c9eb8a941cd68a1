import type { Rejection } from "./placement.ts";
import { rejections } from "./shell-placements.ts";
import { runsInput, runsNextWord } from "./shell-programs.ts";

/** A word of a command, as far as it is known before the script runs. */
export interface Word {
  /** The word without quotes. Each value that is substituted later is one U+FFFC. */
  text: string;
  /** Whether any part is quoted or substituted, in which case it is not a reserved word. */
  quoted: boolean;
}

/** What the word after a redirection is: a file name, the descriptor of `>&`, or the string of `<<<`. */
type Target = "file" | "descriptor" | "text";

/** The placeholder in a word for a value that is substituted at run time. */
export const valuePlaceholder = "\uFFFC";

/** Reserved words that a command or another reserved word can follow, as in `fi done`. */
export const keywords = new Set("if then else elif fi do done while until esac ! { } time coproc".split(" "));
const startsCompound = new Set(["if", "while", "until", "for", "select", "case", "{", "(", "[["]);
const prefixes = new Set(["command", "builtin", "exec"]);
export const declarationCommands = new Set(["declare", "typeset", "local", "readonly", "export"]);
const takesNames = new Set(["unset", "read", "getopts", "mapfile", "readarray"]);
const runsArguments = new Set(["eval", "let", "trap", "compgen"]);
export const tests = new Set(["test", "[", "[["]);

export const assignment = /^[A-Za-z_][A-Za-z0-9_]*(\[[^\]]*\])?\+?=/;

const useVariable =
  "Assign it to a shell variable first (name=EXPRESSION on a separate line), and validate the variable before you use it.";

export const inIndex: Rejection = {
  message: "the shell evaluates an array index as arithmetic, which allows command injection",
  advice: useVariable,
};

/** Whether a word ends in the index of an array, such as `a[b[1]+`. */
function endsInIndex(text: string): boolean {
  if (!/^[A-Za-z_]\w*\[/.test(text)) return false;

  let depth = 0;
  for (const char of text) {
    if (char === "[") depth++;
    else if (char === "]" && --depth === 0) return false;
  }

  return true;
}

/** The simple command that is being read. It detects the words in which a value would become code. */
export class ShellCommand {
  /** Words before the command: a prefix and its options. */
  readonly #prefix: string[] = [];
  readonly #args: string[] = [];
  #name: string | undefined;
  #target: Target | undefined;
  /** The last reserved word before the command. */
  #keyword: string | undefined;

  /** Whether the next word is the command (or a reserved word, or an assignment before the command). */
  get atStart(): boolean {
    return this.#name === undefined;
  }

  /** The command or reserved word, or `undefined` if none has been read yet. */
  get command(): string | undefined {
    return this.#name;
  }

  /** Words after the command. */
  get args(): readonly string[] {
    return this.#args;
  }

  /** Whether the next word belongs to a redirection. */
  get isRedirected(): boolean {
    return this.#target !== undefined;
  }

  copy(): ShellCommand {
    const copy = new ShellCommand();
    copy.#prefix.push(...this.#prefix);
    copy.#args.push(...this.#args);
    copy.#name = this.#name;
    copy.#target = this.#target;
    copy.#keyword = this.#keyword;
    return copy;
  }

  /** Marks the next word as part of a redirection, instead of an argument. */
  redirect(target: Target): void {
    this.#target = target;
  }

  /** Whether the words so far are only a header, such as `function NAME`, and this word starts its body. */
  isHeaderOf({ text, quoted }: Word): boolean {
    if (quoted || this.#name === undefined || this.isRedirected) return false;
    if (this.#name === "function") return this.#args.length === 1;
    if (this.#name === "for" || this.#name === "select") return this.#args.length === 1 && text === "do";
    return this.#keyword === "coproc" && this.#args.length === 0 && startsCompound.has(text);
  }

  /** Adds a completed word. */
  add({ text, quoted }: Word): void {
    if (this.#target !== undefined) this.#target = undefined;
    else if (this.#name !== undefined) this.#args.push(text);
    else if (!quoted && keywords.has(text)) this.#keyword = text;
    else if (assignment.test(text) || (this.#keyword === "time" && /^-[p-]$/.test(text))) return;
    else if (prefixes.has(text)) this.#prefix.push(text);
    else if (this.#prefix.length > 0 && /^-[vV]$/.test(text)) this.#name = "command -v";
    else if (this.#prefix.length === 0 || !text.startsWith("-")) this.#name = text;
  }

  /** Returns why an expression is not allowed at the end of the current word, or undefined if it is allowed. */
  rejection(word: Word): Rejection | undefined {
    if (this.#target === "file") return undefined;
    if (this.#target === "text") return this.inputRejection();
    if (this.#target === "descriptor") return rejections.descriptor;
    if (endsInIndex(word.text)) return inIndex;
    return this.#name === undefined ? startRejection(word) : this.#argumentRejection(this.#name, word);
  }

  /** Returns why an expression is not allowed in the command's standard input. */
  inputRejection(): Rejection | undefined {
    const reader = this.#name === undefined ? undefined : runsInput([this.#name, ...this.#args]);
    return reader === undefined ? undefined : asCode(reader);
  }

  #argumentRejection(name: string, word: Word): Rejection | undefined {
    if (runsArguments.has(name)) return { message: asCode(name).message, advice: useVariable };
    if (takesNames.has(name)) return asName(name);
    if (declarationCommands.has(name)) return this.#declarationRejection(name, word);

    const previous = this.#args.at(-1) ?? "";
    if ((name === "printf" && previous === "-v") || (tests.has(name) && /^-[vR]$/.test(previous))) {
      return asName(`${name} ${previous}`);
    }

    const runner = runsNextWord([name, ...this.#args]);
    return runner === undefined ? undefined : asCode(runner);
  }

  #declarationRejection(name: string, { text }: Word): Rejection | undefined {
    if (!text.includes("=")) return asName(name);

    const option = this.#args.find((each) => /^-[A-Za-z]*[in]/.test(each));
    if (option === undefined) return undefined;
    return {
      message: `${name} ${option} would evaluate the value, which allows command injection`,
      advice: useVariable,
    };
  }
}

/** The rejection of an expression at the start of a command. */
export const asCommand: Rejection = {
  message: "an expression cannot be used as a command name",
  advice:
    "Put the command in the script itself, for example: if [ EXPRESSION = true ]. The value of an expression is always a single word and never runs as code.",
};

const startRejection = ({ text }: Word): Rejection | undefined => (text === "" ? asCommand : undefined);

export function asCode(reader: string): Rejection {
  return {
    interpreter: reader,
    message: `${reader} would run the value as code`,
    advice: "Pass the value as data: as an argument after the program text, or in an environment variable.",
  };
}

export function asName(command: string): Rejection {
  return {
    message: `${command} treats the value as a variable name, which allows command injection`,
    advice: "Use a literal variable name.",
  };
}
