/**
 * Shortens the message of a failed program, which quotes the end of its standard error, to the error that the program
 * printed.
 */
import { clip } from "#util/text.ts";
import { findErrors } from "./error-finder.ts";

const maxErrorLength = 500;
const exitPrefix = /^exit code \d+: (ended by \w+( \(OOMKilled\))?: )?/;
/** The agent and the controller append these remarks directly to the last line of standard error. */
const remarks =
  /; (its outputs were not recorded|not all artifacts were stored|the outputs of Run \S+ would exceed)\b.*/s;

/** Returns the last message of standard error as one line, or undefined if the output has only stack frames. */
export function finalErrorOf(stderr: string): string | undefined {
  const [message] = findErrors("stderr", stderr).finalMessages;
  return message && clip(message.text.replaceAll("\n", " "), maxErrorLength);
}

/**
 * Returns a line such as `exit code 1: KeyError: 'price'`. Any message that is not about an exit code is returned
 * unchanged.
 */
export function summarizeExit(message: string): string {
  const [prefix] = exitPrefix.exec(message) ?? [];
  if (prefix === undefined || !message.includes("\n")) return message;
  const error = finalErrorOf(message.slice(prefix.length).replace(remarks, ""));
  return error === undefined ? prefix.replace(/: $/, "") : `${prefix}${error}`;
}
