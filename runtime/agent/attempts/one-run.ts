/** Adapter: limits an isolated Pod to one assignment in its lifetime, by recording it in a file that only the agent can access. */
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
        taken = ""; // an assignment that cannot be recorded is not started
      }
      return taken === assignment;
    },
  };
}
