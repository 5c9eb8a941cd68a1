import type { Placement, Rejection } from "./placement.ts";

/** How to reference the variable in each quoting context of a shell script. */
export const shellPlacements = {
  unquoted: { write: (name) => `"\${${name}}"` },
  double: { write: (name) => `\${${name}}` },
  single: { write: (name) => `'"\${${name}}"'` },
  dollarSingle: { write: (name) => `'"\${${name}}"$'` },
} as const satisfies Readonly<Record<string, Placement>>;

/** Why an expression is not allowed in a shell context, regardless of the command. */
export const rejections = {
  arithmetic: {
    message: "the shell evaluates this value as arithmetic, which allows command injection",
    advice: "Assign the value to a shell variable, check that it is a number, and then use the variable.",
  },
  calculatedTest: {
    message:
      "[[ ]] evaluates the operands of -eq, -ne, -lt, -le, -gt and -ge as arithmetic, which allows command injection",
    advice: "Use [ ] with the same operator, because it only accepts numbers.",
  },
  descriptor: {
    message: "bash evaluates the word after >& a second time, which allows command injection",
    advice: "Write the descriptor's number in the script. To send both streams to a file, use > FILE 2>&1.",
  },
  parameter: {
    message: "an expression cannot appear inside the braces of a shell variable",
    advice: "Assign the value to a shell variable first, and use that variable.",
  },
  backticks: {
    message: "an expression cannot appear inside backticks",
    advice: "Use $(command) instead of `command`.",
  },
  quotedDocument: {
    message: "expressions are not expanded in a here-document whose delimiter is quoted",
    advice: "Remove the quotes from the delimiter, and escape each literal $ with a backslash.",
  },
  delimiter: {
    message: "the delimiter of a here-document cannot contain an expression",
    advice: "Use a literal word such as EOF.",
  },
  backslash: {
    message: "the expression is preceded by a backslash",
    advice: "Use two backslashes for a literal backslash, or remove it. The value does not need escaping.",
  },
  dollar: {
    message: "the expression is preceded by a dollar sign",
    advice: "Use \\$ for a literal dollar sign.",
  },
} as const satisfies Readonly<Record<string, Rejection>>;
