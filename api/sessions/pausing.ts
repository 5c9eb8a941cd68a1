/** How the components and clients read the state of a request to pause or resume a session. */
import type { Run } from "../kinds/run.ts";
import { deadlineOf } from "../runs/spec.ts";

/** Whether the current value of `spec.paused` could not be applied. Nothing is tried again until the spec changes. */
export function hasPauseRequestFailed({ metadata, spec, status }: Pick<Run, "metadata" | "spec" | "status">): boolean {
  const reason = spec.paused ? "PauseFailed" : "ResumeFailed";
  return status?.reason === reason && status.observedGeneration === metadata.generation;
}

/** Whether the agent must pause the session now. */
export const shouldPause = (run: Run): boolean => run.spec.paused === true && !hasPauseRequestFailed(run);

/**
 * How long a session with `pauseOnTimeout` can outlive its timeout while its files are being saved, in milliseconds.
 */
const pauseGraceMs = 15 * 60_000;

/** Returns when the agent must end an attempt, in milliseconds since the epoch. */
export function killDeadlineOf(run: Pick<Run, "spec" | "status">): number | undefined {
  const deadline = deadlineOf(run);
  return deadline !== undefined && run.spec.mode?.session?.pauseOnTimeout ? deadline + pauseGraceMs : deadline;
}
