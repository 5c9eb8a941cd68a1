/** Measures for how long autoscaling has not needed each Pod, and decides when that is long enough. */
import { hasNode } from "#controllers/pods.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import type { PoolPod } from "./observe.ts";
import type { IdleSince, ObservedScaling, ScaledPod } from "./observed-scaling.ts";

/** The key in {@link IdleSince} for replicas that have no Pod, for example because of a quota. */
const withoutPod = "withoutPod";

/**
 * The key in {@link IdleSince} for the time at which a Pod's mark was first observed. The mark was stored before that
 * time.
 */
export const markKey = ({ pod }: PoolPod): string => `marked/${pod.metadata.uid}`;

/** How long a Pod that is in the way must be idle. The next job of a workflow arrives within this time. */
const yieldMs = 1000;

/** Pods with the files of failed jobs make way later, and one at a time, because fewer Pods may be enough. */
const failedJobYieldMs = 20_000;

export interface IdleTimers {
  /** The timers that this pass has used. The others start again. */
  readonly idleSince: IdleSince;
  hasExpired(unneeded: ScaledPod): boolean;
  /** Whether the replicas without a Pod have been unneeded for long enough. */
  hasSurplusExpired(replicas: number): boolean;
  markedAt(poolPod: PoolPod): number;
}

export function idleTimers(observed: ObservedScaling, { now, hasPassed }: ReconcileTime): IdleTimers {
  const { policy, sharing, keepsFailedJobs } = observed;
  const idleSince = new Map<string, number>();
  const timeoutOf = (mustYield: boolean) =>
    mustYield ? Math.min(yieldMs, policy.idleTimeoutMs) : policy.idleTimeoutMs;

  let hasFailedJobTimer = false;

  function firstSeen(key: string): number {
    const since = observed.idleSince.get(key) ?? now;
    idleSince.set(key, since);
    return since;
  }

  function hasExpired(poolPod: ScaledPod): boolean {
    const { pod, hasFailedJob } = poolPod;
    const { uid } = pod.metadata;
    // A node autoscaler would buy a node for a Pod that has none.
    const mustYield = sharing !== undefined && (!hasNode(pod) || sharing.isInTheWay(poolPod));
    const idleTime = firstSeen(uid);
    if (!hasFailedJob || !keepsFailedJobs) return hasPassed(idleTime + timeoutOf(mustYield));
    if (!mustYield || hasFailedJobTimer) return false;

    hasFailedJobTimer = true;
    return hasPassed(firstSeen(`yields/${uid}`) + failedJobYieldMs);
  }

  return {
    idleSince,
    hasExpired,
    hasSurplusExpired: (replicas) =>
      replicas > policy.maxReplicas || hasPassed(firstSeen(withoutPod) + timeoutOf(sharing !== undefined)),
    markedAt: (poolPod) => firstSeen(markKey(poolPod)),
  };
}
