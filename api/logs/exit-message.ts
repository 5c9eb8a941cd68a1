/**
 * Shortens the message of a failed program, which quotes the end of its output, to the error that the program
 * printed.
 */
import { clip } from "#util/text.ts";
import { findErrors } from "./error-finder.ts";

const maxErrorLength = 500;
const exitPrefix = /^exit code \d+: ((ended by \w+( \(OOMKilled\))?|broken pipe \([^)]*\)): )?/;
const exitStatus = /^exit code \d+(: ended by \w+( \(OOMKilled\))?|: broken pipe \([^)]*\))?/;
const scriptDirectory = /(?<![^\s"'(])(?:file:\/\/)?\/[^\s"']*?\/runs\/[\da-f-]{36}\/\d+\/source\/(?=script\b)/g;
/** The agent and the controller append these remarks directly to the last line of standard error. */
const remarks =
  /; (its outputs were not recorded|not all artifacts were stored|the outputs of Run \S+ would exceed)\b.*/s;

/** Explains 128 + SIGPIPE, with which a shell fails a pipeline although no command has printed an error. */
export const explainExitCode = (exitCode: number | undefined): string | undefined =>
  exitCode === 141
    ? "broken pipe (a command such as head or grep -q left a pipeline early; write its input to a file first)"
    : undefined;

/** Returns the last message of standard error as one line, or undefined if the output has only stack frames. */
export function finalErrorOf(stderr: string): string | undefined {
  const [message] = findErrors("stderr", stderr).finalMessages;
  return message && clip(message.text.replaceAll("\n", " "), maxErrorLength);
}

/** Shortens the path of a step's script to `script`. The agent's directory means nothing to the author. */
export const withoutAgentPaths = (text: string): string => text.replace(scriptDirectory, "");

/**
 * Returns a line such as `exit code 1: KeyError: 'price'`. Any message that is not about an exit code is returned
 * unchanged.
 */
export function summarizeExit(message: string): string {
  const [prefix] = exitPrefix.exec(message) ?? [];
  if (prefix === undefined) return message;
  if (!message.includes("\n")) return withoutAgentPaths(message);

  const error = finalErrorOf(message.slice(prefix.length).replace(remarks, ""));
  return error === undefined ? prefix.replace(/: $/, "") : `${prefix}${withoutAgentPaths(error)}`;
}

/** Returns how the program ended without its output, such as `exit code 137: ended by SIGKILL`. */
export const exitOf = (message: string): string | undefined => exitStatus.exec(message)?.[0];

/** Returns what else went wrong after the program had failed, such as `not all artifacts were stored: ...`. */
export const remarksOf = (message: string): string | undefined => remarks.exec(message)?.[0].slice("; ".length);
