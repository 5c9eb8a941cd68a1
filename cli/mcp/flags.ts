/** The flags that select the sandbox, which `krt mcp` and `krt mcp config` share. */
import type { Command } from "commander";
import { formatDuration } from "#util/duration.ts";
import { pairs } from "../commands/command.ts";
import { type ProgramFlags, programArguments, withProgramOptions } from "../commands/program-options.ts";
import { CliError } from "../errors.ts";
import { mcpOpenTimeoutMs, type OpenTimeoutFlags, withOpenTimeout } from "../sessions/opening.ts";

export interface SandboxFlags extends OpenTimeoutFlags, ProgramFlags {
  readonly runtime?: string;
  readonly isolated?: true;
  readonly label?: Readonly<Record<string, string>>;
  readonly snapshot?: string;
  readonly pauseOnDrain?: true;
  readonly session?: string;
}

export function withSandboxOptions(command: Command): Command {
  withOpenTimeout(command, mcpOpenTimeoutMs)
    .option("-r, --runtime <name>", "Runtime that provides the sandbox (default: bash)")
    .option("--isolated", "use a fresh Pod for each sandbox, and delete it afterwards")
    .option("--label <key=value>", "set a label on the session of each sandbox (repeatable)", pairs)
    .option("--snapshot <name>", "start each sandbox with the files of this snapshot")
    .option("--pause-on-drain", "pause a sandbox when its Pod drains; the next tool call resumes it")
    .option("--session <name>", "use this existing session for all clients, and leave it open afterwards");
  withProgramOptions(command, "all commands in a sandbox");
  return command;
}

export function checkSandboxFlags(flags: SandboxFlags): void {
  const named = (["runtime", "isolated", "label", "snapshot"] as const).find((name) => flags[name] !== undefined);
  const [other] = [
    ...(flags.pauseOnDrain ? ["--pause-on-drain"] : []),
    ...(named ? [`--${named}`] : []),
    ...programArguments(flags),
  ];
  if (flags.session === undefined || other === undefined) return;
  throw new CliError(`${other} cannot be combined with --session`, {
    advice: `Pass ${other} when you start the session.`,
  });
}

/** Turns the flags back into the arguments of `krt mcp`. */
export function sandboxArguments({
  runtime = "bash",
  isolated,
  label = {},
  snapshot,
  pauseOnDrain,
  session,
  openTimeout,
  ...program
}: SandboxFlags): string[] {
  return [
    ...(session === undefined ? ["--runtime", runtime] : ["--session", session]),
    ...(isolated ? ["--isolated"] : []),
    ...(snapshot === undefined ? [] : ["--snapshot", snapshot]),
    ...(pauseOnDrain ? ["--pause-on-drain"] : []),
    ...Object.entries(label).flatMap(([key, value]) => ["--label", `${key}=${value}`]),
    ...programArguments(program),
    ...(openTimeout === undefined ? [] : ["--open-timeout", formatDuration(openTimeout)]),
  ];
}
