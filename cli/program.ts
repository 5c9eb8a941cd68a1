import type { Command } from "commander";
import type { Environment } from "./environment.ts";
import type { ExitCode } from "./exit-codes.ts";
import { loadCommands } from "./load-commands.ts";
import { createRootCommand } from "./root-command.ts";

const commands = await loadCommands([]);

/** Creates the complete `krt` command tree, for the reference and for tests. */
export const createProgram = (env: Environment, end: (code: ExitCode) => void): Command =>
  createRootCommand(env, end, commands);
