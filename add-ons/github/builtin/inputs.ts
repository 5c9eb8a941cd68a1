/** Reads and validates the inputs of a built-in action. */
import { resolve } from "node:path";
import type { BuiltInContext } from "../runner/built-in.ts";
import { StepError } from "../runner/step-error.ts";

export function requiredInput(context: BuiltInContext, name: string): string {
  const value = context.input(name);
  if (value === "") throw new StepError(`the input "${name}" is required. Set it in the step's "with".`);
  return value;
}

/** The first choice is the default. */
export function choiceInput<const Choice extends string>(
  context: BuiltInContext,
  name: string,
  choices: readonly [Choice, ...Choice[]],
): Choice {
  const value = context.input(name) || choices[0];
  const choice = choices.find((candidate) => candidate === value.toLowerCase());
  if (choice !== undefined) return choice;
  throw new StepError(`the input "${name}" cannot be "${value}". Use one of: ${choices.filter(Boolean).join(", ")}.`);
}

/** Rejects a value other than `true` and `false`, for the inputs where GitHub's action does. */
export function booleanInput(context: BuiltInContext, name: string, byDefault = false): boolean {
  return choiceInput(context, name, byDefault ? ["true", "false"] : ["false", "true"]) === "true";
}

/** Treats every value other than `true` as false, for the inputs where GitHub's action does. */
export function isInputTrue(context: BuiltInContext, name: string, byDefault = false): boolean {
  return (context.input(name) || String(byDefault)).toLowerCase() === "true";
}

/** Splits an input into its lines, or at another separator, and drops empty items. */
export function listInput(context: BuiltInContext, name: string, separator = /\n/): string[] {
  const items = context.input(name).split(separator);
  return items.map((item) => item.trim()).filter((item) => item !== "");
}

/** Returns an absolute path. A relative path starts from the workspace, and `~` is the job's home directory. */
export function resolvePath({ directories }: BuiltInContext, path: string, base = directories.workspace): string {
  return resolve(
    base,
    path.replace(/^~(?=\/|$)/, () => directories.home),
  );
}

/**
 * Whether the step uses at least this major version of the action. A commit or a branch counts as the newest version.
 *
 * @param effect what the newer version does, for a warning about that assumption. Omit it only if the job's result
 * cannot change.
 */
export function isAtLeast(context: BuiltInContext, major: number, effect?: string): boolean {
  const written = /^(?:releases\/)?v(\d+)(\.|$)/.exec(context.ref)?.[1];
  if (written === undefined && effect !== undefined) {
    context.warning(
      `the version of the action at ${context.ref} is not known, so ${effect}, as in v${major} and later. To get an earlier version's behavior, use its tag.`,
    );
  }

  return Number(written ?? major) >= major;
}

/** Exports each variable that the job has not set. */
export function exportDefaults(context: BuiltInContext, variables: Readonly<Record<string, string>>): void {
  for (const [name, value] of Object.entries(variables))
    if (context.env()[name] === undefined) context.exportVariable(name, value);
}
