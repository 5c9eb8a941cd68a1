/** Translates the way in which the executor saw a command end into the last event of its operation. */
import { constants } from "node:os";
import type { SessionFailure } from "#api/sessions/api.ts";
import type { StopCause } from "#machines/session-operation/machine.ts";
import { AttemptEndedError, type ExecutionExit, InvalidExecuteRequestError } from "#runtime/executor-client.ts";
import { errorMessage } from "#util/error-message.ts";
import type { OperationEvent } from "./operation.ts";

export function startFailureOf(error: unknown): { reason: SessionFailure; message: string } {
  if (error instanceof AttemptEndedError) {
    return {
      reason: "AlreadyDone",
      message:
        "the command was skipped, because a command with the same id has already run; use a new id to run it again",
    };
  }

  const message = errorMessage(error);
  return { reason: error instanceof InvalidExecuteRequestError ? "Invalid" : "Lost", message };
}

export function lastEventOf(exit: ExecutionExit, seq: number, hint?: string): OperationEvent {
  const { cause, exitCode, signal, outOfMemory, breach, message } = exit;
  switch (cause) {
    case "timed-out":
      return { type: "failed", seq, reason: "TimedOut", message: "the command exceeded its timeout and was stopped" };
    case "cancelled":
      return { type: "failed", seq, reason: "Cancelled", message: "the command was cancelled" };
    case "executor-stopped":
      return { type: "failed", seq, reason: "Lost", message: "the runtime container is stopping" };
    case "exited":
    case "start-failed": {
      // A fast command can end before its files are measured. It must not look successful.
      if (breach?.reason === "DiskLimitExceeded" && exitCode === 0)
        return { type: "failed", seq, reason: "FileFailed", message };

      const number = signal === undefined ? 0 : (constants.signals[signal as keyof typeof constants.signals] ?? 0);
      const explanation = [outOfMemory ? "out of memory (OOMKilled)" : "", message, hint].filter(Boolean).join(": ");
      const result = {
        exitCode: exitCode ?? 128 + number,
        ...(signal !== undefined && { signal }),
        ...(explanation !== "" && { message: explanation }),
      };
      return { type: "completed", seq, result };
    }
  }
}

/** The last event of a command that left the queue without running. */
export function dequeuedEvent(cause: StopCause): OperationEvent {
  if (cause === "cancelled") {
    return { type: "failed", seq: 1, reason: "Cancelled", message: "the command was cancelled before it started" };
  }

  const message =
    "the command timed out before it started, because it was queued behind another command; " +
    "start long-running commands in the background, or raise the session's parallelism";
  return { type: "failed", seq: 1, reason: "TimedOut", message };
}
