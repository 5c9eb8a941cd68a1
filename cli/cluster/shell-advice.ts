import type { Run } from "#api/kinds/run.ts";
import { shellQuote } from "#util/shell-quote.ts";

/** Characters that indicate shell syntax. */
const forShell = /[\s|&;<>$*`]/;

/** Returns advice if a shell command line was passed as the name of a program: `krt run -- 'a | b'`. */
export function shellAdvice({ spec, status }: Run): string | undefined {
  const { source, mode } = spec;
  const [program = "", ...others] = mode?.task?.args ?? [];
  const isLine = source === undefined && others.length === 0 && forShell.test(program);
  if (!isLine || status?.reason !== "StartFailed") return undefined;

  return `The command is not run by a shell. To use shell syntax, put bash -c ${shellQuote(program)} after the --.`;
}
