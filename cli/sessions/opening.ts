import type { Command } from "commander";
import { describeWaiting, type SessionWaiting } from "#sdk/sessions/opening.ts";
import { printable } from "#sdk/text.ts";
import { formatDuration } from "#util/duration.ts";
import { duration } from "../commands/command.ts";
import type { Environment } from "../environment.ts";

export interface OpenTimeoutFlags {
  readonly openTimeout?: number;
}

/** Long enough for a new Pod to pull its image. */
export const defaultOpenTimeoutMs = 120_000;
/** Many MCP clients abandon a request after 60 seconds, and the model should get the reason before that. */
export const mcpOpenTimeoutMs = 45_000;

export const withOpenTimeout = (command: Command, defaultMs = defaultOpenTimeoutMs): Command =>
  command.option(
    "--open-timeout <duration>",
    `how long to wait for a new session to become ready (default: ${formatDuration(defaultMs)})`,
    duration,
  );

/** Prints why a session is waiting. */
export const reportWaiting =
  ({ err }: Pick<Environment, "err">) =>
  (waiting: SessionWaiting): void =>
    err.write(`krt: ${printable(describeWaiting(waiting))}\n`);
