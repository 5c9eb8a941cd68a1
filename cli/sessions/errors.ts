import { OperationFailedError, SessionEndedError, SessionOpenTimeoutError } from "#sdk/sessions/errors.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";

/** Adds advice and an exit code to the error of a session. Returns any other error unchanged. */
export function sessionError(cause: unknown): unknown {
  if (cause instanceof OperationFailedError) return new CliError(cause.message, { cause, exitCode: exitCodes.failed });
  if (cause instanceof SessionOpenTimeoutError) {
    const advice =
      "Close a session (see `krt session list`), raise the Runtime's replicas (with autoscaling, autoscaling.maxReplicas), or raise --open-timeout.";
    return new CliError(cause.message, { cause, exitCode: exitCodes.timeout, advice });
  }

  if (!(cause instanceof SessionEndedError)) return cause;

  const name = /\bsession (\S+) is paused/.exec(cause.message)?.[1] ?? "NAME";
  const advice = /\b(is|was) paused\b/i.test(cause.message)
    ? `Resume the session with \`krt session resume ${name}\`.`
    : "Open a new session with `krt session start`.";
  return new CliError(cause.message, { cause, exitCode: exitCodes.rejected, advice });
}
