/**
 * Delays the replacement of a warm Pod that a job has just taken, because starting a Pod would slow down the start of
 * that job.
 */
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import type { Plan } from "./observe.ts";

export const refillDelayMs = 250;

/**
 * Later jobs do not extend the delay, so that a stream of jobs cannot empty the pool.
 *
 * @param pending the `refillAt` that the previous pass returned
 */
export function delayRefill(
  plan: Plan,
  pending: number | undefined,
  { now, hasPassed }: ReconcileTime,
): Plan & { readonly refillAt?: number } {
  const isTaken = plan.changes.some((change) => change.kind === "reserve" && change.workspace !== undefined);
  const refillAt = pending ?? (isTaken ? now + refillDelayMs : now);
  if (hasPassed(refillAt)) return plan;
  return {
    changes: plan.changes.filter((change) => change.kind !== "create" || change.reservedFor !== undefined),
    refillAt,
  };
}
