/** What the benchmark needs from kruntimes and from each rival. */
import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { promisify } from "node:util";

/** Runs the user's command, and returns its standard output. @throws Error if the command fails */
export type UserCommand = () => Promise<string>;

export type Work = "one" | "chain" | "parallel" | "edit" | "fix";

export interface Sizes {
  readonly chain: number;
  readonly parallel: number;
}

export interface Engine {
  /** The commands for each kind of work, by the name that the table shows. */
  readonly commands: Readonly<Record<Work, Readonly<Record<string, UserCommand>>>>;
  /** Runs the pandas project with a broken plot. The commands for `fix` continue that run. */
  readonly runToFailure: UserCommand;
  /** Replaces the statement that follows the code of the plot. */
  endPlotWith(statement: string): Promise<void>;
  /** Whether a failed run can be continued only once, so that each fix needs another failed run. */
  readonly continuesOnce?: boolean;
  /** Waits for the work that a server does after the command has ended. That time is not measured. */
  waitForHistory?(taskCount: number): Promise<void>;
}

export const commandsIn =
  (cwd: string, env: NodeJS.ProcessEnv, program: string) =>
  (...args: string[]): UserCommand =>
  async () =>
    (await promisify(execFile)(program, args, { cwd, env: { ...process.env, ...env }, maxBuffer: 2 ** 26 })).stdout;

export async function plotEditor(file: string, indent: string): Promise<Engine["endPlotWith"]> {
  const original = await readFile(file, "utf8");
  return (statement) => writeFile(file, `${original}${indent}${statement}\n`);
}
