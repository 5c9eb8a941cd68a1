/** How the components and clients read the state of a request to pause or resume a session. */
import type { Run } from "./kinds/run.ts";

/** Whether the current value of `spec.paused` could not be applied. Nothing is tried again until the spec changes. */
export function hasPauseRequestFailed({ metadata, spec, status }: Pick<Run, "metadata" | "spec" | "status">): boolean {
  const reason = spec.paused ? "PauseFailed" : "ResumeFailed";
  return status?.reason === reason && status.observedGeneration === metadata.generation;
}

/** Whether the agent must pause the session now. */
export const shouldPause = (run: Run): boolean => run.spec.paused === true && !hasPauseRequestFailed(run);
