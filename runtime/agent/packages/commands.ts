/**
 * Runs the commands of a shared installation. They get neither the variables nor the files of the Run, because other
 * Runs use the result.
 */
import type { RunFailureReason } from "#api/status/reasons.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { withEncodings } from "#runtime/logs/encodings.ts";
import { Masker, secretPatterns } from "#runtime/logs/masker.ts";
import { LineSplitter, type Piece } from "#runtime/logs/splitter.ts";
import type { ProgramEnvironment } from "#runtime/references/environment.ts";
import type { AttemptContext } from "../attempts/attempt.ts";
import { nextExecutor } from "../attempts/execute.ts";
import type { CommandOptions, InstallCommands } from "../dependencies/installer.ts";
import { ExecutorCalls } from "../executor-calls.ts";
import { type CommandOutput, type CommandResult, endCommand, runCommand } from "../run-command.ts";
import { pythonIn } from "./programs.ts";

/** The output goes to the log's `system` stream, which has no rate limit. */
const maxLoggedLines = 5000;
const maxLoggedBytes = 1024 * 1024;

/** The HOME and TMPDIR of an installer. Tools can leave credentials there, so it is removed before the first use. */
export const scratchOf = (installation: string): string => `${installation}/tmp`;

/** An installation ended for a reason other than its packages. */
export class InstallInterruptedError extends Error {
  override readonly name = "InstallInterruptedError";
  readonly reason: RunFailureReason;

  constructor(reason: RunFailureReason, problem: string) {
    super(`could not install the dependencies: ${problem}`);
    this.reason = reason;
  }
}

interface CommandSettings {
  /** The request of the Run's program. */
  readonly base: ExecuteRequest;
  /** The start of the names of the operations. */
  readonly name: string;
  readonly variables: ProgramEnvironment;
  note(line: string): Promise<void>;
}

export class IsolatedCommands implements InstallCommands {
  readonly note: CommandSettings["note"];
  readonly #context: AttemptContext;
  readonly #settings: CommandSettings;
  readonly #calls: ExecutorCalls;
  readonly #logged = { lines: 0, bytes: 0, isFull: false };

  constructor(context: AttemptContext, settings: CommandSettings) {
    this.note = settings.note;
    this.#context = context;
    this.#settings = settings;
    this.#calls = new ExecutorCalls(context.deps, context.shutdownSignal);
  }

  /** Stops the commands with this name that an earlier agent started. They would keep writing to the installation. */
  async endLeftovers(): Promise<void> {
    for (const { runUid, attempt, operation } of await this.#calls.retry((executor) => executor.list())) {
      if (operation?.startsWith(this.#settings.name)) await endCommand(this.#calls, { runUid, attempt, operation });
    }
  }

  async run(
    args: readonly string[],
    workingDir: string,
    signal: AbortSignal,
    { quiet, installation }: CommandOptions,
  ): Promise<CommandResult> {
    const { base, name, variables } = this.#settings;
    const { runUid, attempt, bootId, limits, backgroundOwner } = base;
    const scratch = installation && scratchOf(installation);
    const entersProject = args[0] === "python3" && installation !== undefined && workingDir !== installation;
    const request = {
      runUid,
      attempt,
      bootId,
      // The first command opens the account for the limits of the whole attempt.
      ...(limits && { limits }),
      ...(backgroundOwner && { backgroundOwner }),
      operation: `${name}-${this.#context.deps.random.uuid()}`,
      args: entersProject ? pythonIn(workingDir, args.slice(1)) : args,
      workingDir: entersProject ? installation : workingDir,
      allowedPaths: installation ? [installation] : [],
      env: {
        // The older way to install an editable project does not work with --target.
        PIP_USE_PEP517: "1",
        PIP_ROOT_USER_ACTION: "ignore",
        // An editable Git requirement is imported from its clone.
        ...(installation && { PIP_SRC: `${installation}/src` }),
        ...variables.env,
      },
      platformEnv: scratch ? { HOME: scratch, TMPDIR: scratch } : {},
    };
    const patterns = secretPatterns(withEncodings(variables.secrets));
    const splitters = { stdout: new LineSplitter(), stderr: new LineSplitter() };
    const output: CommandOutput = {
      createMasker: () => new Masker(() => patterns),
      write: (stream, bytes) => this.#log(quiet && stream === "stdout" ? [] : splitters[stream].push(bytes)),
    };
    const result = await runCommand(this.#calls, request, output, signal);
    await this.#log([...splitters.stdout.end(), ...splitters.stderr.end()]);
    const { exit, how } = result;
    if (exit === undefined || exit.cause === "executor-stopped") {
      // If the whole Pod is ending, the controller reports why.
      await nextExecutor(this.#context.deps, bootId, signal);
      throw new InstallInterruptedError("AttemptLost", how);
    }
    if (exit.breach !== undefined) throw new InstallInterruptedError(exit.breach.reason, exit.breach.message);
    return result;
  }

  async #log(pieces: readonly Piece[]): Promise<void> {
    const logged = this.#logged;
    for (const { bytes, lines = 1 } of pieces) {
      if (logged.isFull) return;
      logged.lines += lines;
      logged.bytes += bytes.length;
      logged.isFull = logged.lines > maxLoggedLines || logged.bytes > maxLoggedBytes;
      const indented = bytes.toString().replaceAll(/^/gm, "  ");
      await this.note(
        logged.isFull ? "The rest of the installer's output is omitted, because it is too long." : indented,
      );
    }
  }
}
