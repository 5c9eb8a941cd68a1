/** A command in a guide, with the files that the guide creates before it and the expected result. */
export interface GuideCommand {
  readonly command: string;
  /** Contents by path. */
  readonly files: Readonly<Record<string, string>>;
  readonly exit: number;
  /** Strings that the output must contain. */
  readonly shown: readonly string[];
  /** Whether the command only prepares the machine. Tests do not run such commands. */
  readonly setup: boolean;
}

const fence = /^```(\w+)([^\n]*)\n([\s\S]*?)^```$/gm;

/**
 * Returns the commands of a Markdown page in order. The info string of a code block gives its role: `yaml PATH` is a file, `sh` is a
 * command, and `text` is the output of the preceding command. `sh exit=N` expects exit code N, and `sh setup` only prepares the machine.
 */
export function readGuide(markdown: string): GuideCommand[] {
  const commands: { -readonly [K in keyof GuideCommand]: GuideCommand[K] }[] = [];
  let files: Record<string, string> = {};
  for (const [, language, info = "", body = ""] of markdown.matchAll(fence)) {
    const words = info.trim();
    const last = commands.at(-1);
    if (language === "yaml" && words !== "") files = { ...files, [words]: body };
    else if (language === "sh") {
      const exit = Number(/exit=(\d+)/.exec(words)?.[1] ?? 0);
      commands.push({ command: body.trim(), files, exit, shown: [], setup: words === "setup" });
    } else if (language === "text" && last !== undefined) last.shown = [...last.shown, body];
    else throw new Error(`this code block is not a file, a command or output: ${language} ${info}`);
  }
  return commands;
}
