/**
 * Limits how fast a pool with `autoscaling.maxResources` grows. Short Runs finish on a few Pods before many Pods could
 * start, and starting those Pods would only take CPU time from them.
 */
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import { parseTime } from "#util/time.ts";
import { isInactive } from "./observe.ts";
import type { ObservedScaling } from "./observed-scaling.ts";

/** While its Runs are short, a pool adds this many Pods in each interval. */
export const burstPods = 8;
const burstIntervalMs = 30_000;

/** A Run that has lasted about as long as the start of a Pod is worth a new Pod. */
const longRunMs = 5000;

/** If this many slots have only brief Runs, the API server limits their rate, and more Pods would not help. */
const enoughBriefSlots = 24;
const briefRunMs = 1000;

/** Returns how many replicas may be added now. */
export function allowedGrowth(current: ObservedScaling["current"], { hasPassed }: ReconcileTime): number {
  if (current === undefined) return burstPods;
  const pods = current.pods.filter((poolPod) => !isInactive(poolPod));

  const starts = pods.flatMap(({ startTimes = [] }) => startTimes);
  const longRuns = starts.filter((start) => hasPassed(start + longRunMs));
  if (2 * longRuns.length > starts.length) return Number.POSITIVE_INFINITY;

  // A job also uses its slot between two steps.
  const usedSlots = pods.reduce((sum, { runs, booked = [] }) => sum + runs.length + booked.length, 0);
  const lastingSlots = starts.filter((start) => hasPassed(start + briefRunMs)).length;
  if (usedSlots - lastingSlots >= enoughBriefSlots && 4 * lastingSlots < usedSlots) return 0;

  const older = pods.filter(({ pod }) => hasPassed((parseTime(pod.metadata.creationTimestamp) ?? 0) + burstIntervalMs));
  const recent = (current.set.spec.replicas ?? 1) - older.length;
  return Math.max(0, burstPods - recent);
}
