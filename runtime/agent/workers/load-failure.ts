import type { RunFailureReason } from "#api/status/reasons.ts";
import { AttemptEndedError, BootIdChangedError } from "#runtime/executor-client.ts";
import { InstallFailedError, InstallInterruptedError } from "../dependencies/errors.ts";
import { CallFailedError } from "./call.ts";
import { HandlerNotFoundError } from "./handler.ts";

/** Returns why a handler could not be loaded, if the error is a load failure. */
export function loadFailure(error: unknown): { reason: RunFailureReason; message: string } | undefined {
  if (error instanceof BootIdChangedError || error instanceof AttemptEndedError) {
    return { reason: "AttemptLost", message: error.message };
  }

  if (error instanceof InstallInterruptedError) return { reason: error.reason, message: error.message };
  if (error instanceof InstallFailedError) return { reason: "InstallFailed", message: error.message };
  if (error instanceof HandlerNotFoundError) return { reason: "StartFailed", message: error.message };
  if (!(error instanceof CallFailedError)) return undefined;
  return { reason: "StartFailed", message: error.trace ? `${error.message}\n${error.trace}` : error.message };
}
