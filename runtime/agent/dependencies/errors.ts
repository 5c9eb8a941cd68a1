import type { RunFailureReason } from "#api/status/reasons.ts";
import { isFilesError } from "#files/port.ts";
import { AttemptEndedError, BootIdChangedError } from "#runtime/executor-client.ts";
import { MissingReferenceError } from "#runtime/references/port.ts";
import { ArtifactInvalidError, ArtifactMissingError, StoreUnavailableError } from "#stores/port.ts";

/** The dependencies cannot be installed. The message explains why and what to do. */
export class InstallFailedError extends Error {
  override readonly name = "InstallFailedError";
}

export class InstallTimeoutError extends InstallFailedError {}

/** An installation ended for a reason other than its packages. */
export class InstallInterruptedError extends Error {
  override readonly name = "InstallInterruptedError";
  readonly reason: RunFailureReason;

  constructor(reason: RunFailureReason, problem: string) {
    super(`could not install the dependencies: ${problem}`);
    this.reason = reason;
  }
}

/** Returns the reason with which an error of an installation fails the Run, or undefined if it is unexpected. */
export function installFailureReason(error: unknown): RunFailureReason | undefined {
  if (error instanceof InstallInterruptedError) return error.reason;
  if (error instanceof MissingReferenceError) return "SecretNotAvailable";
  if (error instanceof StoreUnavailableError) return "ArtifactStoreUnavailable";
  if (error instanceof BootIdChangedError || error instanceof AttemptEndedError) return "AttemptLost";

  const isOfArtifact = error instanceof ArtifactInvalidError || error instanceof ArtifactMissingError;
  return error instanceof InstallFailedError || isFilesError(error) || isOfArtifact ? "InstallFailed" : undefined;
}
