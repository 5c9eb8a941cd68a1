import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Retry } from "#api/runs/spec.ts";
import type { RunFailureReason } from "#api/status/reasons.ts";
import type { RunEvent } from "../run/machine.ts";

type Outputs = Record<string, string>;

/** The outcome of an attempt. The agent converts it to the corresponding Run event. */
export type AttemptOutcome =
  | { kind: "Succeeded"; exitCode: number; outputs: Outputs; artifactRefs: ArtifactRef[] }
  | {
      kind: "Failed";
      reason: RunFailureReason;
      message: string;
      exitCode?: number;
      outputs?: Outputs;
      artifactRefs?: ArtifactRef[];
    }
  | { kind: "Cancelled"; message: string; outputs?: Outputs; artifactRefs?: ArtifactRef[] }
  | { kind: "Paused" | "Moved"; snapshot: ArtifactRef }
  | { kind: "HandedBack"; message: string };

/**
 * The fallback if a report is due and no outcome was recorded. That is a bug in the statechart, and must never count as
 * a success.
 */
export const noOutcome: AttemptOutcome = { kind: "Failed", reason: "AttemptLost", message: "the outcome is not known" };

export const executorRestarted: AttemptOutcome = {
  kind: "Failed",
  reason: "AttemptLost",
  message: "the executor restarted and lost track of the attempt",
};

type FailedOutcome = Extract<AttemptOutcome, { kind: "Failed" }>;

export function failure({ reason, message }: { reason: RunFailureReason; message: string }): FailedOutcome {
  return { kind: "Failed", reason, message };
}

export function exitOutcome(exit: { exitCode: number; message?: string; outOfMemory?: boolean }): FailedOutcome {
  const { exitCode, message } = exit;
  const reason = exit.outOfMemory ? "OutOfMemory" : "ExitNonZero";
  const text = `exit code ${exitCode}`;
  return { ...failure({ reason, message: message ? `${text}: ${message}` : text }), exitCode };
}

export function success(outputs: Outputs, artifactRefs: ArtifactRef[]): AttemptOutcome {
  return { kind: "Succeeded", exitCode: 0, outputs, artifactRefs };
}

/** Whether the session's files are saved, for a pause or a move. */
export const isSaved = (outcome: AttemptOutcome | undefined): boolean =>
  outcome?.kind === "Paused" || outcome?.kind === "Moved";

/** `DiskPressure` is not listed, because the files must be removed before the kubelet evicts the Pod. */
const ownLimitReasons: readonly RunFailureReason[] = [
  "MemoryLimitExceeded",
  "DiskLimitExceeded",
  "ProcessLimitExceeded",
];

/** Whether a killed program keeps the outputs that it has written. */
export function keepsOutputs(outcome: AttemptOutcome | undefined): boolean {
  if (outcome?.kind === "Failed")
    return ["Timeout", "PodDeleted", "PodEvicted", ...ownLimitReasons].includes(outcome.reason);
  return outcome?.kind === "Cancelled";
}

/** Adds the outputs that the program wrote to an unsuccessful outcome. */
export function withOutputs(outcome: AttemptOutcome | undefined, outputs: Outputs): AttemptOutcome | undefined {
  return outcome?.kind === "Failed" || outcome?.kind === "Cancelled" ? { ...outcome, outputs } : outcome;
}

/** Handles an unsuccessful outcome whose outputs cannot be recorded. The original reason is kept. */
export function withoutOutputs(outcome: AttemptOutcome | undefined, explanation: string): AttemptOutcome | undefined {
  if (outcome?.kind !== "Failed" && outcome?.kind !== "Cancelled") return outcome;

  const { outputs: _, ...rest } = outcome;
  return { ...rest, message: `${outcome.message}; its outputs were not recorded: ${explanation}` };
}

/** Whether the program failed or was stopped, and no upload was tried yet. A drain has no time for one. */
export function needsUpload(outcome: AttemptOutcome | undefined): boolean {
  if (outcome?.kind === "Cancelled") return outcome.artifactRefs === undefined;
  if (outcome?.kind !== "Failed" || outcome.artifactRefs !== undefined) return false;
  return ["ExitNonZero", "OutOfMemory", "Timeout", ...ownLimitReasons].includes(outcome.reason);
}

/**
 * Adds the stored artifacts to an outcome, and mentions why any others were not stored. The original reason is kept.
 */
export function withArtifacts(
  outcome: AttemptOutcome | undefined,
  artifactRefs: ArtifactRef[] | undefined,
  problem?: string,
): AttemptOutcome | undefined {
  if (outcome?.kind !== "Failed" && outcome?.kind !== "Cancelled") return outcome;
  return {
    ...outcome,
    ...(artifactRefs && { artifactRefs }),
    ...(problem !== undefined && { message: `${outcome.message}; not all artifacts were stored: ${problem}` }),
  };
}

/** Returns the Run event that reports an outcome. */
export function outcomeEvent(outcome: AttemptOutcome, retry: Retry, now: number): RunEvent {
  switch (outcome.kind) {
    case "Succeeded": {
      const { exitCode, outputs, artifactRefs } = outcome;
      return { type: "SUCCEED", exitCode, outputs, artifactRefs, now };
    }
    case "Failed": {
      const { kind: _, ...failed } = outcome;
      return { type: "FAIL", ...failed, retry, now };
    }
    case "Cancelled": {
      const { kind: _, ...cancelled } = outcome;
      return { type: "CANCEL", ...cancelled, now };
    }
    case "Paused":
      return { type: "PAUSE", snapshot: outcome.snapshot, now };
    case "Moved":
      return { type: "MOVE", snapshot: outcome.snapshot, now };
    case "HandedBack":
      return { type: "HAND_BACK", message: outcome.message, now };
  }
}
