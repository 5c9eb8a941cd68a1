/** Finds the workflow commands in a program's output, and passes everything else on byte for byte. */
import { terminatedLineEnd } from "#api/logs/terminated-line.ts";
import { printedForms } from "#util/injected-entries.ts";
import { type Command, formatCommand, parseCommand, plainLines } from "./commands.ts";

/** A longer line is not a command. GitHub limits the outputs of a job to the same size. */
export const maxCommandBytes = 1024 * 1024;

/** What commands can change. */
export interface CommandEffects {
  setOutput(name: string, value: string): void;
  saveState(name: string, value: string): void;
  exportVariable(name: string, value: string): void;
  addPath(directory: string): void;
  mask(value: string): void;
  /** Fails the step when its program has exited. */
  fail(message: string): void;
}

export interface CommandOptions {
  /** Whether `::debug::` messages appear in the log. */
  readonly debug: boolean;
  /** `ACTIONS_ALLOW_UNSECURE_COMMANDS`, which enables `::set-env` and `::add-path`. */
  readonly allowUnsecure: boolean;
  /** Values from outside the workflow file, which the program might print. */
  readonly outside?: readonly string[];
}

const settingCommands: ReadonlySet<string> = new Set([
  "set-output",
  "save-state",
  "set-env",
  "add-path",
  "stop-commands",
]);

/** Identifies what a command changes. A script can add text after a value, so the command's data is not compared. */
const targetOf = ({ name, properties }: Command): string => `${name.toLowerCase()} ${properties.get("name") ?? ""}`;

function targetsIn(values: readonly string[]): Set<string> {
  const lines = values.flatMap(printedForms).flatMap((value) => value.split(/[\r\n]/));
  return new Set(lines.flatMap((line) => parseCommand(line) ?? []).map(targetOf));
}

/**
 * Executes the commands of one program. Its two output streams share this object, because `::stop-commands::` applies
 * to both.
 */
export class CommandProcessor {
  readonly #effects: CommandEffects;
  readonly #options: CommandOptions;
  #resumeToken: string | undefined;
  #echo = false;
  #outsideTargets: ReadonlySet<string> | undefined;

  constructor(effects: CommandEffects, options: CommandOptions) {
    this.#effects = effects;
    this.#options = options;
  }

  /** Returns the text that replaces the line in the log, or `undefined` to keep the line. */
  process(line: string): string | undefined {
    const command = parseCommand(line);
    if (command === undefined) return undefined;
    if (this.#resumeToken !== undefined) {
      if (command.name === this.#resumeToken) this.#resumeToken = undefined;
      return undefined;
    }

    if (this.#isFromOutside(command)) {
      return this.#fail(
        `a value from outside the workflow file contains the command ::${command.name}. Do not print the value, or print it after ::stop-commands::.`,
      );
    }

    const replacement = this.#execute(command);
    return replacement === "" && this.#echo ? plainLines(line) : replacement;
  }

  /** Ends a `::stop-commands::` that the program left open, so that the log shows the runner's own annotations. */
  finish(): string {
    return this.#resumeToken === undefined ? "" : formatCommand(this.#resumeToken, "");
  }

  #isFromOutside(command: Command): boolean {
    if (!settingCommands.has(command.name.toLowerCase())) return false;

    this.#outsideTargets ??= targetsIn(this.#options.outside ?? []);
    return this.#outsideTargets.has(targetOf(command));
  }

  #execute(command: Command): string | undefined {
    const { data } = command;
    switch (command.name.toLowerCase()) {
      case "set-output":
        return this.#withName(command, (name) => this.#effects.setOutput(name, data));
      case "save-state":
        return this.#withName(command, (name) => this.#effects.saveState(name, data));
      case "set-env":
        if (!this.#options.allowUnsecure) return this.#disabled(command, "GITHUB_ENV");
        return this.#withName(command, (name) => this.#effects.exportVariable(name, data));
      case "add-path":
        if (!this.#options.allowUnsecure) return this.#disabled(command, "GITHUB_PATH");

        this.#effects.addPath(data);
        return "";
      case "add-mask":
        this.#effects.mask(data);
        // The agent masks the log, and it recognizes only this spelling.
        return formatCommand("add-mask", data);
      case "stop-commands":
        if (data === "" || data.toLowerCase() === "pause-logging")
          return this.#fail("::stop-commands:: requires a unique token");

        this.#resumeToken = data;
        return undefined;
      case "echo":
        if (!/^(on|off)$/i.test(data.trim())) return this.#fail('::echo:: accepts only "on" and "off"');

        this.#echo = data.trim().toLowerCase() === "on";
        return "";
      case "debug":
        return this.#options.debug ? undefined : "";
      case "add-matcher":
        return plainLines(
          `The problem matcher ${data} has no effect, because kruntimes does not support problem matchers.`,
        );
      case "remove-matcher":
        return "";
      default:
        // Annotations and groups stay in the log, where the console and krt read them.
        return undefined;
    }
  }

  #withName(command: Command, apply: (name: string) => void): string {
    const name = command.properties.get("name") ?? "";
    if (name === "") return this.#fail(`::${command.name} requires a name, as in ::${command.name} name=NAME::VALUE`);

    apply(name);
    return "";
  }

  #disabled({ name }: Command, file: string): string {
    return this.#fail(
      `::${name} is disabled, as on GitHub. Write to $${file} instead, or set ACTIONS_ALLOW_UNSECURE_COMMANDS to true.`,
    );
  }

  #fail(message: string): string {
    this.#effects.fail(message);
    return "";
  }
}

const newline = 0x0a;
const empty = Buffer.alloc(0);

/**
 * Splits one output stream into lines. It holds back only lines that might be commands, so that progress bars appear at
 * once.
 */
export class CommandStream {
  readonly #process: (line: string) => string | undefined;
  /** The pieces of an unfinished line. Joining or scanning them for each chunk would take quadratic time. */
  #held: Buffer[] = [];
  #heldBytes = 0;
  /** The first two bytes after the indentation of the held line. */
  #heldPrefix = "";
  /** Whether the beginning of the current line has already been passed on. */
  #isInLine = false;

  constructor(process: (line: string) => string | undefined) {
    this.#process = process;
  }

  /** Returns the bytes for the log. */
  push(chunk: Buffer): Buffer {
    if (this.#heldBytes > 0 && !chunk.includes(newline)) {
      this.#hold(chunk);
      const isCandidate = "::".startsWith(this.#heldPrefix) || "##".startsWith(this.#heldPrefix);
      return isCandidate && this.#heldBytes <= maxCommandBytes ? empty : this.#split(empty);
    }

    return this.#split(chunk);
  }

  #hold(piece: Buffer): void {
    this.#held.push(piece);
    this.#heldBytes += piece.length;
    if (this.#heldPrefix.length < 2)
      this.#heldPrefix = (this.#heldPrefix + piece.toString("latin1")).replace(/^[ \t]+/, "").slice(0, 2);
  }

  #split(chunk: Buffer): Buffer {
    const data = this.#heldBytes === 0 ? chunk : Buffer.concat([...this.#held, chunk]);
    this.#held = [];
    this.#heldBytes = 0;
    this.#heldPrefix = "";
    const parts: Buffer[] = [];
    let copied = 0;
    let start = 0;
    while (start < data.length) {
      const found = data.indexOf(newline, start);
      const end = found < 0 ? data.length : found;
      const isCandidate = !this.#isInLine && end - start <= maxCommandBytes && mayBeCommand(data, start, end);
      if (isCandidate && found < 0) break;

      const replacement = isCandidate ? this.#process(data.toString("utf8", start, end).replace(/\r$/, "")) : undefined;
      if (replacement !== undefined) {
        parts.push(data.subarray(copied, start), Buffer.from(replacement));
        copied = end + 1;
      }

      this.#isInLine = found < 0;
      start = end + 1;
    }

    if (start < data.length) this.#hold(data.subarray(start));

    const rest = data.subarray(copied, start);
    return parts.length === 0 ? rest : Buffer.concat([...parts, rest]);
  }

  /** Ends an unfinished last line, so that whatever is printed next starts on a new line. */
  end(wasTerminated = false): Buffer {
    if (this.#held.length === 0 && !this.#isInLine) return empty;

    // The mark must not become a part of a command's value.
    const name = parseCommand(Buffer.concat(this.#held).toString())?.name.toLowerCase() ?? "";
    const isMarked = wasTerminated && name !== "add-mask" && !settingCommands.has(name);
    return this.push(Buffer.from(isMarked ? terminatedLineEnd : "\n"));
  }
}

/** Whether a line, or as much of it as has arrived, begins with `::` or `##` after its indentation. */
function mayBeCommand(data: Buffer, start: number, end: number): boolean {
  let at = start;
  while (at < end && (data[at] === 0x20 || data[at] === 0x09)) at++;
  if (at === end) return true;
  return (data[at] === 0x3a || data[at] === 0x23) && (at + 1 === end || data[at + 1] === data[at]);
}
