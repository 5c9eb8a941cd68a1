/**
 * Decides how soon a change causes a reconcile. The cost of a reconcile, and of its status write, grows with the size
 * of the run.
 */
import type { Run } from "#api/kinds/run.ts";
import { annotations } from "#api/labels.ts";
import { isTerminal } from "#api/runs/spec.ts";

/** A run with this many running jobs collects changes, so that many steps share one status write. */
const wideJobs = 8;
export const debounceMs = 100;

export const isWide = (activeJobs: number): boolean => activeJobs >= wideJobs;

/** With this many jobs on Pods, the API server limits a run, and not its slots. */
const manyPlacedJobs = 16;

/** Whether a child Run has left a scarce slot to its job's next step. Collecting changes would keep that slot idle. */
export const idlesSlot = (run: Run | undefined, placedJobs: number): boolean =>
  placedJobs < manyPlacedJobs &&
  isTerminal(run?.status?.phase) &&
  run?.metadata.annotations?.[annotations.handoffSeconds] !== undefined;

/** Whether a child Run has only moved toward its first start. No other step is waiting for such a change. */
export function isRoutine(old: Run | undefined, next: Run | undefined): boolean {
  if (next === undefined || next.metadata.deletionTimestamp !== undefined) return false;
  const { phase = "Pending", reason } = next.status ?? {};
  if (next.status?.nominatedPodUID !== undefined) return true;
  return old === undefined
    ? phase === "Pending" && reason === undefined
    : old.status?.phase !== phase && (phase === "Scheduled" || phase === "Running");
}
