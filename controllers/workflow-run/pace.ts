/** Decides how soon a change causes a reconcile. The cost of a reconcile, and of its status write, grows with the size of the run. */
import type { Run } from "#api/kinds/run.ts";

/** A run with this many running jobs collects changes, so that many steps share one status write. */
const wideJobs = 8;
export const debounceMs = 100;

export const isWide = (activeJobs: number): boolean => activeJobs >= wideJobs;

/** Whether a child Run has only moved toward its first start. No other step is waiting for such a change. */
export function isRoutine(old: Run | undefined, next: Run | undefined): boolean {
  if (next === undefined || next.metadata.deletionTimestamp !== undefined) return false;
  const { phase = "Pending", reason } = next.status ?? {};
  return old === undefined
    ? phase === "Pending" && reason === undefined
    : old.status?.phase !== phase && (phase === "Scheduled" || phase === "Running");
}
