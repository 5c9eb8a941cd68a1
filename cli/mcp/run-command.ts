/** The tool `run_command`: runs a command in plain bash, and describes its result to a model. */
import { z } from "zod";
import { OperationFailedError, SessionEndedError } from "#sdk/sessions/errors.ts";
import type { Sandbox } from "#sdk/sessions/sandbox.ts";

export const commandArguments = z.object({
  command: z.string().min(1),
  directory: z.string().optional().describe("working directory, relative to the sandbox directory"),
  input: z.string().optional().describe("text to pass to the command on standard input"),
  timeoutSeconds: z.number().positive().max(86_400).optional().describe("time limit in seconds (default: 300)"),
});

export interface ToolText {
  readonly text: string;
  readonly isError: boolean;
}

interface Output {
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * The maximum number of characters that a model gets from one output stream. The middle of longer output is omitted.
 */
const maxOutputLength = 50_000;

const hasBash = new WeakMap<Sandbox, boolean>();

/** Models write for plain bash, so the default shell's imitation of `sh` would change their `echo`. */
export async function chooseShell(session: Sandbox): Promise<string | undefined> {
  if (!hasBash.has(session)) hasBash.set(session, (await session.exec(["bash", "-c", ""])).exitCode === 0);
  return hasBash.get(session) ? "bash" : undefined;
}

/** @throws any error from `exec`. Use {@link describeFailure} to describe it. */
export async function runCommand(
  session: Sandbox,
  { command, directory, input, timeoutSeconds }: z.infer<typeof commandArguments>,
  signal: AbortSignal,
): Promise<ToolText> {
  const result = await session.exec(command, {
    directory,
    input,
    timeoutSeconds,
    signal,
    shell: await chooseShell(session),
  });
  const { exitCode, message } = result;
  const headline = `exit code ${exitCode}${message === undefined ? "" : `: ${message}`}`;
  return { text: withOutput(headline, result), isError: exitCode !== 0 };
}

/** Describes a command that did not finish, with its output so far. @throws any other error */
export function describeFailure(error: unknown): ToolText {
  if (!(error instanceof OperationFailedError || error instanceof SessionEndedError)) throw error;
  return { text: withOutput(error.message, error), isError: true };
}

export function withOutput(headline: string, { stdout, stderr }: Output): string {
  const parts = [headline];
  if (stdout !== "") parts.push(`standard output:\n${shorten(stdout)}`);
  if (stderr !== "") parts.push(`standard error:\n${shorten(stderr)}`);
  return parts.join("\n");
}

export function shorten(text: string): string {
  if (text.length <= maxOutputLength) return text;

  const half = maxOutputLength / 2;
  // A cut can split a surrogate pair, and strict JSON parsers reject half of one.
  return `${text.slice(0, half)}\n... ${text.length - maxOutputLength} characters omitted ...\n${text.slice(-half)}`.toWellFormed();
}
