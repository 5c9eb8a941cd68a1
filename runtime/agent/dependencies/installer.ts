/** Executes the plan of an installation. The installer runs in the executor's container, which has the language. */
import type { Files } from "#files/port.ts";
import type { Clock } from "#system/ports.ts";
import { formatDuration } from "#util/duration.ts";
import type { CommandResult } from "../run-command.ts";
import { InstallFailedError, type InstallPlan } from "./files.ts";

export const defaultInstallMs = 600_000;

export class InstallTimeoutError extends InstallFailedError {}

export interface CommandOptions {
  /** Keeps the standard output out of the log. */
  readonly quiet?: boolean;
  /** The directory of an installation that the command can write to. */
  readonly installation?: string;
}

export interface InstallCommands {
  run(
    args: readonly string[],
    workingDir: string,
    signal: AbortSignal,
    options: CommandOptions,
  ): Promise<CommandResult>;
  /** Writes a line to the log. */
  note(line: string): Promise<void>;
}

export interface InstallerDeps {
  readonly clock: Clock;
  readonly files: Files;
  readonly commands: InstallCommands;
  /** The source directory. */
  readonly directory: string;
  readonly timeoutMs: number;
  /** The field that sets the timeout, for messages. */
  readonly timeoutField: string;
  /** A command that runs after the installer, within the same timeout. */
  readonly finish?: readonly string[];
  readonly signal: AbortSignal;
}

/**
 * @param directory the directory that receives the installation
 * @throws InstallFailedError
 */
export async function runInstaller(preferred: InstallPlan, directory: string, deps: InstallerDeps): Promise<void> {
  const { clock, files, commands, timeoutMs } = deps;
  let plan = preferred;
  const failed = (problem: string, { output }: CommandResult, Failure = InstallFailedError) =>
    new Failure(`could not install the dependencies in ${plan.from}: ${problem}${output && `\n${output}`}`);
  const timeout = new AbortController();
  const cancel = clock.after(timeoutMs, () => timeout.abort());
  async function run(
    command: readonly string[],
    workingDir: string,
    options = { quiet: false },
  ): Promise<CommandResult> {
    const signal = AbortSignal.any([deps.signal, timeout.signal]);
    const result = await commands.run(command, workingDir, signal, { ...options, installation: directory });
    deps.signal.throwIfAborted();
    if (!timeout.signal.aborted) return result;
    const advice = `check that the Pod can reach the package index, or increase ${deps.timeoutField}`;
    throw failed(
      `the installation took longer than ${formatDuration(timeoutMs)}; ${advice}`,
      result,
      InstallTimeoutError,
    );
  }
  try {
    const { precondition } = preferred;
    if (precondition && !(await run(precondition.command, directory, { quiet: true })).isSuccess)
      plan = precondition.fallbackPlan();
    await commands.note(`Installing the dependencies in ${plan.from}.`);
    const project = plan.needsCopy ? `${directory}/project` : deps.directory;
    if (project !== deps.directory) {
      const copy = await run(["cp", "-RP", deps.directory, project], directory);
      if (!copy.isSuccess) throw failed(`could not copy the source (${copy.how})`, copy);
    }
    for (const [name, text] of Object.entries(plan.write)) {
      await files.remove(`${directory}/${name}`);
      await files.writeFile(`${directory}/${name}`, Buffer.from(text));
    }
    let result = await run([...plan.tool, ...plan.args], project);
    if (!result.isSuccess && plan.retry !== undefined) {
      await commands.note(plan.retry.note);
      for (const args of plan.retry.steps) {
        result = await run([...plan.tool, ...args], project);
        if (!result.isSuccess) break;
      }
    }
    if (result.isSuccess && deps.finish !== undefined) {
      result = await run(deps.finish, directory);
      if (!result.isSuccess) throw failed(`could not prepare the packages for use (${result.how})`, result);
    }
    if (result.isSuccess) return;
    // The log must end with the installer's error, not with its version.
    const probe = await run([...plan.tool, "--version"], directory, { quiet: true });
    if (!probe.isSuccess) throw failed(plan.withoutTool, result);
    const advice = "check the names and versions of the packages, and that the Pod can reach the package index";
    throw failed(`${plan.name} failed with ${result.how}; ${advice}`, result);
  } finally {
    cancel();
  }
}
