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

/** Returns the 4 of `@v4` or `@v4.1.0`. The version of an action that is pinned to a commit is not known. */
export function majorVersion({ ref }: BuiltInContext): number | undefined {
  const major = /^v(\d+)(\.|$)/.exec(ref)?.[1];
  return major === undefined ? undefined : Number(major);
}
