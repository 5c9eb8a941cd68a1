import { type Command, CommanderError } from "commander";
import { withRecentOutput } from "./advice/recent-output.ts";
import type { Environment } from "./environment.ts";
import { CliError, errorLines } from "./errors.ts";
import { type ExitCode, exitCodes } from "./exit-codes.ts";
import { gracePeriodOf } from "./grace-periods.ts";
import { loadCommands } from "./load-commands.ts";
import { formatProblems, ManifestError } from "./manifests/problem.ts";
import { humanReadable } from "./output/human-readable.ts";
import { createRootCommand } from "./root-command.ts";
import { sessionError } from "./sessions/errors.ts";
import { systemEnvironment } from "./system/environment.ts";
import { exitAfterInterrupt, flushOutput } from "./system/exit.ts";
import { watchInterrupts } from "./system/interrupts.ts";

/**
 * Runs `krt` and ends the process.
 *
 * @param argv the arguments after the name of the program
 * @param onCommand called with the words of the command, such as `session exec`, before the command runs
 */
export async function main(argv: readonly string[], onCommand?: (path: string) => void): Promise<never> {
  const interrupts = watchInterrupts();
  const onStart = (path: string) => {
    interrupts.setGracePeriod(gracePeriodOf(path));
    onCommand?.(path);
  };

  const code = await runCommand(argv, systemEnvironment(interrupts), onStart);
  await flushOutput();
  return interrupts.signal.aborted ? exitAfterInterrupt(code) : process.exit(code);
}

const wordsOf = (command: Command): string[] => (command.parent ? [...wordsOf(command.parent), command.name()] : []);

/**
 * Runs a command line in any environment.
 *
 * @param onStart called with the words of the command, such as `session exec`, before the command runs
 */
export async function runCommand(
  argv: readonly string[],
  base: Environment,
  onStart?: (path: string) => void,
): Promise<ExitCode> {
  const err = withRecentOutput(humanReadable(base.err));
  const env = { ...base, out: humanReadable(base.out), err };
  let code: ExitCode = exitCodes.succeeded;
  const end = (commandCode: ExitCode) => {
    code = commandCode;
  };

  let program: Command | undefined;
  let error: unknown;
  try {
    program = createRootCommand(env, end, await loadCommands(argv));
    await program
      .hook("preAction", (_, command) => onStart?.(wordsOf(command).join(" ")))
      .parseAsync(argv, { from: "user" });
  } catch (thrown) {
    error = sessionError(thrown);
    code = report(error, env);
  }

  if (program === undefined || code === exitCodes.succeeded || env.interrupted.aborted) return code;

  const { hintFor } = await import("./advice/hints.ts");
  const hint = await hintFor(program, { exitCode: code, error, stderr: err.recent() }, env);
  if (hint !== undefined) err.write(`Hint: ${hint}\n`);
  return code;
}

/** A request that an interrupt has aborted fails with an error that wraps the reason. */
const isCausedBy = (error: unknown, reason: unknown): boolean =>
  error === reason || (error instanceof Error && isCausedBy(error.cause, reason));

function report(error: unknown, env: Environment): ExitCode {
  // Commander has already printed its message. Help and version are not errors.
  if (error instanceof CommanderError) return error.exitCode === 0 ? exitCodes.succeeded : exitCodes.usage;
  if (env.interrupted.aborted && isCausedBy(error, env.interrupted.reason)) return exitCodes.interrupted;
  if (error instanceof ManifestError) {
    const lines = formatProblems(error.problems);
    const count = lines.length === 1 ? "1 problem" : `${lines.length} problems`;
    const advice = error.advice === undefined ? [] : [`     ${error.advice}`];
    env.err.write(
      [...lines, `krt: ${count} in the manifests; nothing was run`, ...advice].map((line) => `${line}\n`).join(""),
    );
    return exitCodes.usage;
  }

  if (error instanceof CliError) {
    env.err.write(`${errorLines(error).join("\n")}\n`);
    return error.exitCode;
  }

  const stack = error instanceof Error ? (error.stack ?? error.message) : String(error);
  env.err.write(`krt: internal error in krt; please report it: ${stack}\n`);
  return exitCodes.platform;
}
