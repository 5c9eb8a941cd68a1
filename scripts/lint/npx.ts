/** Outside the project, npx downloads and runs whichever package on npm is named like our command, unless it gets `--no`. */
import type { Finding } from "./architecture.ts";

/** Matches a shell command, and the same words in a JSON configuration. */
const invocation = /\bnpx\b((?:[\s"',:[]+(?:args|-[\w-]*))*)[\s"',:[]+krt\b/g;

export function checkNpx(file: string, text: string): Finding[] {
  return [...text.matchAll(invocation)]
    .filter(([, options = ""]) => !/--no[\s"',]+--$/.test(options))
    .map(({ index }) => ({
      file,
      line: text.slice(0, index).split("\n").length,
      // Without `--`, npx takes the command for the value of `--no` and keeps the command's options for itself.
      message: "write `npx --no -- krt`, so that npx never installs an unrelated package with that name",
    }));
}
