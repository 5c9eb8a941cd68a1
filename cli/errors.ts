import { type ExitCode, exitCodes } from "./exit-codes.ts";

/**
 * An expected error that ends the command.
 *
 * To handle it, print {@link errorLines} and exit with its code. Do not print a stack trace.
 */
export class CliError extends Error {
  override readonly name = "CliError";
  /** What to do next, as a sentence. */
  readonly advice: string | undefined;
  /** Additional lines of context, such as the end of a log. */
  readonly details: readonly string[];
  readonly exitCode: ExitCode;

  constructor(
    message: string,
    options: ErrorOptions & { advice?: string; details?: readonly string[]; exitCode?: ExitCode } = {},
  ) {
    super(message, options);
    this.advice = options.advice;
    this.details = options.details ?? [];
    this.exitCode = options.exitCode ?? exitCodes.usage;
  }
}

/** Formats an error for the user. */
export function errorLines({ message, advice, details }: CliError): string[] {
  return [
    `krt: ${message}`,
    ...details.map((line) => `     ${line}`),
    ...(advice === undefined ? [] : [`     ${advice}`]),
  ];
}
