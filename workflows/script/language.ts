import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { hasFirstRules } from "#api/workflows/rules-version.ts";
import { baseName } from "#util/paths.ts";

/** A script's interpreter. `other` is any program with unknown syntax. */
export type Language = "bash" | "sh" | "python" | "node" | "other";

const programs: ReadonlyMap<string, Language> = new Map<string, Language>([
  ["bash", "bash"],
  ["sh", "sh"],
  ["dash", "sh"],
  ["ash", "sh"],
  ["python", "python"],
  ["node", "node"],
  ["nodejs", "node"],
]);

/** Returns the language that a script's `#!` line selects, or `undefined` if there is no such line. */
export function shebangLanguage(text: string): Language | undefined {
  if (!text.startsWith("#!")) return undefined;

  const words = (text.slice(2).split("\n", 1)[0] ?? "").trim().split(/\s+/);
  const first = baseName(words[0] ?? "");
  // `env [-S] [NAME=value]... program`
  const program =
    first === "env"
      ? baseName(words.slice(1).find((word) => !word.startsWith("-") && !word.includes("=")) ?? "")
      : first;
  return programs.get(program.replace(/[0-9.]+$/, "")) ?? "other";
}

/**
 * Returns the language of a Runtime's scripts that have no `#!` line. This is its interpreter, the shell in its command,
 * or bash for the built-in executor.
 *
 * @param rules the rules of a run that has started
 */
export function runtimeLanguage(spec: Pick<RuntimeSpec, "server">, rules: { rulesVersion?: number } = {}): Language {
  const { type = "Injected", interpreter, command } = spec.server ?? {};
  if (interpreter !== undefined) return interpreter;
  if (type !== "Injected") return "other";
  if (command === undefined) return "bash";
  return hasFirstRules(rules) ? "other" : shellOf(command);
}

/** Recognizes a shell that runs the script itself, such as `[sh, -x]` or `[busybox, sh]`, but not a wrapper script. */
function shellOf(command: readonly string[]): Language {
  const isLauncher = ["busybox", "env"].includes(baseName(command[0] ?? ""));
  const [program = "", ...options] = command.slice(isLauncher ? 1 : 0);
  const language = programs.get(baseName(program));
  const hasOnlyOptions = options.every((option) =>
    /^(?:-[aeflouvx]+|--(?:login|noprofile|norc)|pipefail)$/.test(option),
  );
  return (language === "bash" || language === "sh") && hasOnlyOptions ? language : "other";
}

/**
 * Returns the language of a script on a Runtime, or `undefined` if the Runtime is unknown and the script has no `#!`
 * line.
 */
export function languageOf(text: string, runtime: Language | undefined): Language | undefined {
  return shebangLanguage(text) ?? runtime;
}
