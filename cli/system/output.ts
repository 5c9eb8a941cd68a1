import type { WriteStream } from "node:tty";
import type { Output } from "../environment.ts";

/** The fallback size for a terminal that does not report its size. */
const defaultColumns = 80;
const defaultRows = 24;

/**
 * Wraps an output stream of this process.
 *
 * @param env the environment, which is checked for NO_COLOR and FORCE_COLOR (https://no-color.org,
 * https://force-color.org), and for TERM
 */
export function systemOutput(stream: WriteStream, env: Readonly<Record<string, string | undefined>>): Output {
  const isTerminal = stream.isTTY === true && env.TERM !== "dumb";
  return {
    write: (text) => void stream.write(text),
    isTerminal,
    color: wantsColor(isTerminal, env),
    columns: () => stream.columns || defaultColumns,
    rows: () => stream.rows || defaultRows,
    onResize(listener) {
      stream.on("resize", listener);
      return () => stream.off("resize", listener);
    },
  };
}

/** An empty variable counts as unset. */
export function wantsColor(isTerminal: boolean, env: Readonly<Record<string, string | undefined>>): boolean {
  if (env.NO_COLOR) return false;
  return env.FORCE_COLOR ? env.FORCE_COLOR !== "0" : isTerminal;
}
