import type { CopyProblem } from "#sdk/sessions/folder-copy.ts";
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

  /** A failure makes the command fail at the end. A skipped entry does not. */
  add({ path, reason, isFailure }: CopyProblem): void {
    if (isFailure) this.#failures++;
    this.#write(`krt: ${printable(`${isFailure ? "could not copy" : "skipped"} ${path}: ${reason}`)}\n`);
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
