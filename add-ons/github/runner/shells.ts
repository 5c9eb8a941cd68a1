/** The `shell` of a step, with GitHub's default arguments. */
import { StepError } from "./step-error.ts";
import { isTrusted, stringOf, type Text, trustedText } from "./text.ts";
import type { ScriptLanguage } from "./values/script.ts";
import { wordsOf } from "./values/words.ts";

export interface Shell {
  readonly program: string;
  /** `{0}` stands for the path of the script. */
  readonly args: readonly string[];
  readonly language: ScriptLanguage;
  readonly extension: string;
}

const defaultArguments: ReadonlyMap<string, readonly string[]> = new Map([
  ["bash", ["--noprofile", "--norc", "-e", "-o", "pipefail", "{0}"]],
  ["sh", ["-e", "{0}"]],
  ["python", ["{0}"]],
  ["pwsh", ["-command", ". '{0}'"]],
  ["powershell", ["-command", ". '{0}'"]],
  ["cmd", ["/D", "/E:ON", "/V:OFF", "/S", "/C", 'CALL "{0}"']],
]);

/**
 * @param written the step's `shell`, which is empty if neither the step nor the defaults set it
 * @param isInstalled whether a program is on the step's `PATH`
 */
export function shellOf(written: Text, isInstalled: (program: string) => boolean): Shell {
  const line = stringOf(written).trim();
  if (line === "") return shell(isInstalled("bash") ? "bash" : "sh", ["-e", "{0}"]);
  if (!isTrusted(written) && !defaultArguments.has(line)) {
    throw new StepError("the shell comes from outside the workflow file, so it must be bash, sh, python or pwsh");
  }

  const [name = "", ...words] = wordsOf(trustedText(line)).map(stringOf);
  const args = words.length > 0 ? words : defaultArguments.get(name);
  if (!args?.some((word) => word.includes("{0}"))) {
    throw new StepError(
      `the shell "${line}" is not built in. Add {0} where the path of the script belongs, as in "${name} {0}".`,
    );
  }

  const program = [name, ...(name === "python" ? ["python3"] : [])].find(isInstalled);
  if (program === undefined) {
    throw new StepError(
      `the shell ${name} is not installed. Install it, or run the job on a Runtime whose image contains it.`,
    );
  }

  return shell(program, args);
}

function shell(program: string, args: readonly string[]): Shell {
  const name = program.slice(program.lastIndexOf("/") + 1).replace(/[\d.]+$/, "");
  if (name === "bash" || name === "sh") return { program, args, language: name, extension: ".sh" };
  if (name === "python") return { program, args, language: name, extension: ".py" };
  if (name === "node") return { program, args, language: name, extension: "" };
  return { program, args, language: "other", extension: name === "pwsh" || name === "powershell" ? ".ps1" : "" };
}

/**
 * Returns the content of the script file. PowerShell needs extra lines to stop at an error and to return the last exit
 * code.
 */
export function scriptFile({ extension }: Shell, source: string): string {
  if (extension !== ".ps1") return source;
  return `$ErrorActionPreference = 'stop'\n${source}\nif ((Test-Path -LiteralPath variable:\\LASTEXITCODE)) { exit $LASTEXITCODE }\n`;
}
