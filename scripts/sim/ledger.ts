import { appendFileSync, readFileSync } from "node:fs";
import { unlessErrno } from "#util/fallback.ts";

/**
 * Records the seeds that passed, one per line, so that a run can be resumed. Failed seeds are not recorded, so they run
 * again.
 */
export class Ledger {
  readonly #path: string | undefined;
  readonly clean: ReadonlySet<number>;

  /** @param path the ledger file, which is created if missing. Without a path, nothing is recorded. */
  constructor(path: string | undefined) {
    this.#path = path;
    this.clean = new Set(path === undefined ? [] : parseLedger(textOf(path)));
  }

  add(seed: number): void {
    if (this.#path !== undefined) appendFileSync(this.#path, `${seed}\n`);
  }
}

/** Ignores an unterminated last line, which a killed run may leave. */
export function parseLedger(text: string): number[] {
  const lines = text.split("\n").slice(0, -1);
  return lines.map((line, index) => {
    if (!/^\d+$/.test(line)) throw new Error(`line ${index + 1} of the list of clean seeds is not a seed: ${line}`);
    return Number(line);
  });
}

function textOf(path: string): string {
  return unlessErrno(["ENOENT"], () => readFileSync(path, "utf8")) ?? "";
}
