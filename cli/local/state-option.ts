import type { Command } from "commander";

export interface StateFlags {
  readonly stateDir?: string;
}

/** Adds the flag that selects a local cluster. */
export function withStateOption(command: Command): Command {
  return command.option(
    "--state-dir <directory>",
    "directory that stores the cluster's state (default: ~/.local/state/krt)",
  );
}
