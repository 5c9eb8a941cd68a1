import { type ReconcileTimer, reconcileTime } from "#kube/reconcile-time.ts";

/** Runs a planner at the given time, and adds the delay of the timer that it set to its result. */
export function timed<T extends object>(
  now: number,
  plan: (time: ReconcileTimer) => T,
): T & { nextDeadlineMs: number | undefined } {
  const time = reconcileTime(now);
  const result = plan(time);
  const deadline = time.nextDeadline();
  return { ...result, nextDeadlineMs: deadline === undefined ? undefined : deadline - now };
}
