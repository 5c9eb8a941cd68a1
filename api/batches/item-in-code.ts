/** Finds a placeholder inside the code of an interpreter, where an item would run as code. */

/** Programs that take code as an argument, and the option that precedes the code. */
const interpreters: readonly (readonly [program: RegExp, option: RegExp])[] = [
  [/(^|\/)((ba|da|a|k|z|fi)?sh|python[\d.]*)$/, /^-[a-zA-Z]*c[a-z]*$/],
  [/(^|\/)(node|perl|ruby)$/, /^(-[a-z]*[eE]|-p|--eval|--print)$/],
];

/** Options such as `-o pipefail`, whose value is not the code. */
const optionWithValue = /^([-+][a-z]*[oO]|-[WX]|--require|--import)$/;

/** Returns the interpreter that the command starts, even through a program such as `env` or `timeout`, and its code. */
function inlineCode(args: readonly string[]): { readonly command: string; readonly code: string } | undefined {
  for (const [at, name] of args.entries()) {
    const [, option] = interpreters.find(([program]) => program.test(name)) ?? [];
    if (option === undefined) continue;

    const rest = args.slice(at + 1);
    const codeAt = rest.findIndex((arg, index) => !/^[-+]/.test(arg) && !optionWithValue.test(rest[index - 1] ?? ""));
    const flag = rest.slice(0, Math.max(0, codeAt)).findLast((arg) => option.test(arg));
    if (flag !== undefined) return { command: `${name} ${flag}`, code: rest[codeAt] ?? "" };
  }

  return undefined;
}

/**
 * Returns why a command is unsafe, if it is.
 *
 * @param placeholderIn returns the first placeholder in a string
 */
export function itemInCode(
  args: readonly string[],
  placeholderIn: (code: string) => string | undefined,
): { readonly message: string; readonly advice: string } | undefined {
  const { command, code = "" } = inlineCode(args) ?? {};
  const placeholder = placeholderIn(code);
  // `sh -c {}` runs a list of commands on purpose.
  if (placeholder === undefined || placeholder === code) return undefined;

  return {
    message: `${placeholder} is inside the code of ${command}, so special characters in an item would run as code`,
    advice: `Pass the item as an argument, as in: sh -c 'echo "$1"' sh ${placeholder}. If the code needs a literal ${placeholder}, move the code to a script.`,
  };
}
