/** Decides what happens to the artifacts of an attempt that did not succeed. */

import { isRetried, modeOf } from "#api/runs/spec.ts";
import type { RunFailureReason } from "#api/status/reasons.ts";
import { hasNoResults } from "#files/runs.ts";
import type { AttemptOutcome } from "#machines/attempt/outcome.ts";
import { keepUnstored, unstoredDirectory } from "#runtime/artifacts/unstored.ts";
import { errorMessage } from "#util/error-message.ts";
import { type Attempt, retryOfAttempt } from "../attempts/attempt.ts";
import type { AgentDeps } from "../deps.ts";

/** These failures exist to free the disk. */
const diskReasons: readonly RunFailureReason[] = ["DiskPressure", "DiskLimitExceeded"];

/** Only the last attempt of a task or a session leaves results, because the next attempt would write them again. */
export function leavesResults(attempt: Pick<Attempt, "run" | "forbidsRetry">, outcome: AttemptOutcome): boolean {
  const { spec, status } = attempt.run;
  if (modeOf(spec) === "function" || status === undefined) return false;
  // A session that has opened is never retried.
  if (outcome.kind !== "Failed" || status.phase === "Ready" || status.phase === "Finalizing") return true;

  return !isRetried(retryOfAttempt(attempt), status.attempt ?? 0, outcome.reason, outcome.exitCode);
}

/**
 * Moves unstored artifacts into the workspace, and returns the outcome with their location in its message. This must
 * precede the report, because the next Run in the workspace can start immediately after it.
 */
export async function withUnstoredArtifacts(
  { files }: AgentDeps,
  attempt: Attempt,
  outcome: AttemptOutcome,
): Promise<AttemptOutcome> {
  if (outcome.kind !== "Failed" && outcome.kind !== "Cancelled") return outcome;
  if (outcome.kind === "Failed" && diskReasons.includes(outcome.reason)) return outcome;
  // A Run that is cancelled before its claim has no directories.
  if (attempt.run.status?.phase !== "Running" || !leavesResults(attempt, outcome)) return outcome;
  if (hasNoResults(files, attempt.layout)) return outcome;

  const stored = (outcome.artifactRefs ?? []).map(({ name }) => name);
  const note = await keepUnstored(files, attempt.layout, stored).then(
    (isKept) => (isKept ? `; the files that were not stored are in ~/${unstoredDirectory} in the workspace` : ""),
    (error: unknown) =>
      `; could not move all unstored files to ~/${unstoredDirectory}: ${attempt.log.mask(errorMessage(error))}`,
  );
  return { ...outcome, message: outcome.message + note };
}
