/** When to pause a session automatically. */
import type { Run } from "#api/kinds/run.ts";
import { deadlineOf } from "#api/runs/spec.ts";
import { isDeleting, isDraining } from "#controllers/pods.ts";
import type { Pod } from "#kube/builtin.ts";

/** Whether a session has asked to be paused when its Pod drains, and the drain has started. */
export function mustPauseForDrain({ spec, status }: Run, pod: Pod | undefined): boolean {
  if (!spec.mode?.session?.pauseOnDrain || spec.paused || spec.termination !== undefined) return false;
  if (status?.phase !== "Ready" || pod === undefined || pod.metadata.uid !== status.assignedPodUID) return false;
  return isDraining(pod) || isDeleting(pod);
}

/** Returns when a session has asked to be paused because of its timeout, in milliseconds since the epoch. */
export function pauseDeadline({ spec, status }: Pick<Run, "spec" | "status">): number | undefined {
  const isWaiting = status?.phase === "Ready" && !spec.paused && spec.termination === undefined;
  return isWaiting && spec.mode?.session?.pauseOnTimeout ? deadlineOf({ spec, status }) : undefined;
}
