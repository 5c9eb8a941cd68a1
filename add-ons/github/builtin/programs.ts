/** Runs programs for a built-in action. */
import { basename } from "node:path";
import type { BuiltInContext, ExecOptions } from "../runner/built-in.ts";
import { StepError } from "../runner/step-error.ts";

/** Fails the step if the program fails. Returns the standard output if `capture` is set. */
export async function run(
  context: BuiltInContext,
  program: string,
  args: readonly string[],
  options: ExecOptions = {},
): Promise<string> {
  const { code, stdout, stderr } = await context.exec(program, args, options);
  if (code === 0) return stdout;
  if (code === 127) throw new StepError(`${program} was not found. Install it, or use a Runtime whose image has it.`);

  // The arguments are left out, because they can contain a URL with a password.
  const details = stderr.trim().slice(-1000);
  throw new StepError(`${basename(program)} failed with exit code ${code}${details && `: ${details}`}`);
}

/** Returns the program's trimmed standard output, or undefined if the program is missing or fails. */
export async function captureOutput(
  context: BuiltInContext,
  program: string,
  args: readonly string[],
  options: ExecOptions = {},
): Promise<string | undefined> {
  const { code, stdout } = await context.exec(program, args, { ...options, capture: true });
  return code === 0 ? stdout.trim() : undefined;
}
