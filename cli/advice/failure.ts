import type { Command } from "commander";
import type { ExitCode } from "../exit-codes.ts";

/** A command that did not succeed. */
export interface Failure {
  readonly command: Command;
  /** The words of the command, such as `session exec`. */
  readonly path: string;
  readonly exitCode: ExitCode;
  /** The error that ended the command, if it threw one. */
  readonly error: unknown;
  /** The end of standard error, including the output of remote programs. */
  readonly stderr: string;
}
