import { OperationFailedError } from "#sdk/sessions/errors.ts";
import { printable } from "#sdk/text.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";

/** Names each entry of a directory that is not copied, so that the copy can continue with the next entry. */
export class CopyReport {
  readonly #write: (line: string) => void;
  #failures = 0;

  constructor(write: (line: string) => void) {
    this.#write = write;
  }

  /** Reports an entry of a kind that `cp` does not copy. The command still succeeds. */
  skip(path: string, reason: string): void {
    this.#write(`krt: ${printable(`skipped ${path}: ${reason}`)}\n`);
  }

  /** Reports an entry that should have been copied. The command fails at the end. */
  fail(path: string, reason: string): void {
    this.#failures++;
    this.#write(`krt: ${printable(`could not copy ${path}: ${reason}`)}\n`);
  }

  /** Copies one entry, and reports an error that affects only that entry. */
  async attempt(path: string, copy: () => Promise<void>): Promise<void> {
    try {
      await copy();
    } catch (error) {
      if (!affectsOneEntry(error)) throw error;
      this.fail(path, error.message);
    }
  }

  /** @throws CliError if an entry failed */
  finish(): void {
    if (this.#failures === 0) return;
    throw new CliError(`the copy is incomplete: ${this.#failures} of the entries above could not be copied`, {
      advice: "Everything else was copied. Fix those entries and copy them again.",
      exitCode: exitCodes.failed,
    });
  }
}

function affectsOneEntry(error: unknown): error is Error {
  if (error instanceof OperationFailedError) {
    return ["Invalid", "NotFound", "AlreadyExists", "FileFailed"].includes(error.reason);
  }
  return isLocalError(error) && error.code !== "ENOSPC";
}

/** Whether a file system call on this machine failed. */
export const isLocalError = (error: unknown): error is NodeJS.ErrnoException =>
  error instanceof Error && "syscall" in error;
