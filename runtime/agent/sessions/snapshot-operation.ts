import { errorMessage } from "#api/error-message.ts";
import type { SessionResult } from "#api/session-api.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import type { Operation } from "./operation.ts";

export interface SnapshotDeps {
  /** Stores the session's files. */
  readonly snapshot: (signal: AbortSignal) => Promise<SessionResult>;
}

/** Performs the operation `snapshot`, and adds its result to the operation. */
export async function takeSnapshot(deps: SnapshotDeps, operation: Operation, signal: AbortSignal): Promise<void> {
  try {
    operation.add({ type: "completed", seq: 1, result: await deps.snapshot(signal) });
  } catch (error) {
    const reason = signal.aborted ? "Cancelled" : error instanceof ArtifactInvalidError ? "Invalid" : "FileFailed";
    const why = signal.aborted ? "the operation was cancelled" : errorMessage(error);
    operation.add({ type: "failed", seq: 1, reason, message: `could not save the session's files: ${why}` });
  }
}
