/** Adapter: by a file that only the agent has, an isolated Pod takes one assignment in its life, whatever it is told. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import type { OneRun } from "../deps.ts";

export function oneRun(file: string): OneRun {
  let taken = existsSync(file) ? readFileSync(file, "utf8") : undefined;
  return {
    get isTaken() {
      return taken !== undefined;
    },
    take(assignment) {
      if (taken !== undefined) return taken === assignment;
      try {
        writeFileSync(file, assignment, { flush: true });
        taken = assignment;
      } catch {
        taken = ""; // what cannot be remembered is not begun
      }
      return taken === assignment;
    },
  };
}
