import type { PersistentWorkspaceStatus } from "#api/kinds/persistent-workspace.ts";
import { expiryTime } from "#machines/persistent-workspace-status.ts";
import { endOfGrowthWait, retentionOf, type Seen, unusedDue } from "./observe.ts";

/** Returns when to reconcile again even if nothing changes. */
export function nextDeadline(seen: Seen, status: PersistentWorkspaceStatus, now: number): number | undefined {
  if (status.phase === "Pending") {
    if (seen.progress !== undefined) return seen.progress.deadline;
    const end = endOfGrowthWait(seen.workspace);
    return seen.candidates.length > 0 && now < end ? end : undefined;
  }
  const retention = status.phase === "Released" ? undefined : retentionOf(seen);
  // The use of a workspace that was never bound is not recorded, so a deadline for that would stay due forever.
  const recordsUse = status.boundPod !== undefined;
  const deadlines = recordsUse ? [unusedDue(seen, status, now)] : [];
  if (recordsUse && seen.activeRuns > 0 && seen.activeRuns !== status.activeRuns) deadlines.push(seen.usageDue);
  if (retention !== undefined) deadlines.push(expiryTime(status, retention));
  const due = Math.min(...deadlines);
  return due === Number.POSITIVE_INFINITY ? undefined : due;
}
