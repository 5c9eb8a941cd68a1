/** Runs the commands that install packages. They run in the executor's container, which has the language. */
import { hintPrefix } from "#api/logs/advice.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { withEncodings } from "#runtime/logs/encodings.ts";
import { Masker, secretPatterns } from "#runtime/logs/masker.ts";
import { LineSplitter, type Piece } from "#runtime/logs/splitter.ts";
import { deniedTmpAdvice } from "../attempts/denied-tmp.ts";
import { nextExecutor } from "../attempts/execute.ts";
import { ExecutorCalls } from "../executor-calls.ts";
import { type CommandOutput, type CommandResult, endCommand, runCommand } from "../run-command.ts";
import type { InstallContext } from "./context.ts";
import { InstallInterruptedError } from "./errors.ts";

/** The output goes to the log's `system` stream, which has no rate limit. */
const maxLoggedLines = 5000;
const maxLoggedBytes = 1024 * 1024;
const maxCapturedBytes = 64 * 1024;

/** A command gets only what is listed here, and neither the variables nor the files of the Run. */
export interface Command
  extends Pick<
    ExecuteRequest,
    "args" | "workingDir" | "allowedPaths" | "readOnlyPaths" | "pathPrefix" | "platformEnv"
  > {
  readonly env?: ExecuteRequest["env"];
  /** Returns the start of the standard output, and keeps it out of the log. Secrets are not masked in it. */
  readonly captures?: boolean;
  /** How much the command can add to the Run's files beyond the Run's disk limit. */
  readonly exemptBytes?: number;
}

export interface InstallCommandResult extends CommandResult {
  /** Empty unless the command captures it. */
  readonly stdout: string;
}

export class InstallCommands {
  readonly #context: InstallContext;
  readonly #name: string;
  readonly #calls: ExecutorCalls;
  readonly #logged = { lines: 0, bytes: 0, isFull: false };

  /** @param name the start of the names of the operations */
  constructor(context: InstallContext, name: string) {
    this.#context = context;
    this.#name = name;
    this.#calls = new ExecutorCalls(context.deps, context.shutdownSignal);
  }

  /** Stops the commands with this name that an earlier agent started. They would keep writing to their directory. */
  async endLeftovers(): Promise<void> {
    for (const { runUid, attempt, operation } of await this.#calls.retry((executor) => executor.list())) {
      if (operation?.startsWith(this.#name)) await endCommand(this.#calls, { runUid, attempt, operation });
    }
  }

  /** @throws InstallInterruptedError */
  async run(
    { captures, exemptBytes = 0, env = {}, ...command }: Command,
    signal = this.#context.signal,
  ): Promise<InstallCommandResult> {
    const { deps, base, variables } = this.#context;
    const { runUid, attempt, bootId, limits, backgroundOwner, deniesTmp } = base;
    const request = {
      runUid,
      attempt,
      bootId,
      // The first command opens the account for the limits of the whole attempt.
      ...(limits && { limits: { ...limits, exemptBytes } }),
      ...(backgroundOwner && { backgroundOwner }),
      ...(deniesTmp && { deniesTmp }),
      operation: `${this.#name}-${deps.random.uuid()}`,
      allowedPaths: [],
      ...command,
      env,
    };

    const patterns = secretPatterns(withEncodings(variables.secrets));
    const splitters = { stdout: new LineSplitter(), stderr: new LineSplitter() };
    let captured = Buffer.alloc(0);
    const capture = (bytes: Uint8Array) => {
      if (captured.length < maxCapturedBytes) captured = Buffer.concat([captured, bytes]);
    };

    const output: CommandOutput = {
      createMasker: () => new Masker(() => patterns),
      write: (stream, bytes) => this.#log(splitters[stream].push(bytes)),
      capture: captures ? capture : undefined,
    };
    const result = await runCommand(this.#calls, request, output, signal);
    await this.#log([...splitters.stdout.end(), ...splitters.stderr.end()]);
    const hint = deniesTmp && deniedTmpAdvice(result.output);
    if (hint) await this.#context.note(hintPrefix + hint);

    const { exit, how } = result;
    if (exit === undefined || exit.cause === "executor-stopped") {
      // If the whole Pod is ending, the controller reports why.
      await nextExecutor(deps, bootId, signal);
      throw new InstallInterruptedError("AttemptLost", how);
    }

    if (exit.breach !== undefined) throw new InstallInterruptedError(exit.breach.reason, exit.breach.message);

    this.#context.signal.throwIfAborted();
    return { ...result, stdout: captured.toString() };
  }

  async #log(pieces: readonly Piece[]): Promise<void> {
    const logged = this.#logged;
    for (const { bytes, lines = 1 } of pieces) {
      if (logged.isFull) return;

      logged.lines += lines;
      logged.bytes += bytes.length;
      logged.isFull = logged.lines > maxLoggedLines || logged.bytes > maxLoggedBytes;
      const indented = bytes.toString().replaceAll(/^/gm, "  ");
      await this.#context.note(
        logged.isFull ? "The rest of the installer's output is omitted, because it is too long." : indented,
      );
    }
  }
}
