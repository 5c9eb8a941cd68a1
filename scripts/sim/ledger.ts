import { appendFileSync, readFileSync } from "node:fs";

/**
 * The seeds that an earlier run has found clean, so that it can be gone on with: one line each. Those that failed are not
 * in it: they run again.
 */
export class Ledger {
  readonly #path: string | undefined;
  readonly clean: ReadonlySet<number>;

  /** @param path of the file, made when it is not there; without one nothing is remembered */
  constructor(path: string | undefined) {
    this.#path = path;
    this.clean = new Set(path === undefined ? [] : parseLedger(textOf(path)));
  }

  add(seed: number): void {
    if (this.#path !== undefined) appendFileSync(this.#path, `${seed}\n`);
  }
}

/** A line that was cut off when the run was killed has no end, and does not count. */
export function parseLedger(text: string): number[] {
  const lines = text.split("\n").slice(0, -1);
  return lines.map((line, index) => {
    if (!/^\d+$/.test(line)) throw new Error(`line ${index + 1} of the list of clean seeds is not a seed: ${line}`);
    return Number(line);
  });
}

function textOf(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return "";
    throw error;
  }
}
