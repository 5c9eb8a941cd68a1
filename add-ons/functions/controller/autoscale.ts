import type { FunctionScaling } from "#api/functions/replicas.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";

/**
 * The numbers of replicas that a Function has needed recently. It exists only in memory, so that load causes no writes.
 */
export interface Needs {
  readonly current: number;
  /** For each earlier number, the last time at which it was needed. */
  readonly earlier: ReadonlyMap<number, number>;
}

export interface Scale {
  readonly desired: number;
  readonly needs: Needs;
}

/**
 * Returns the highest number of replicas that was needed within the idle timeout. A Function therefore grows
 * immediately, and does not shrink between bursts of calls.
 */
export function autoscale(
  before: Needs,
  needed: number,
  scaling: FunctionScaling,
  { now, hasPassed }: ReconcileTime,
): Scale {
  const { minReplicas, maxReplicas, idleTimeoutMs } = scaling;
  const current = Math.min(needed, maxReplicas);
  const earlier = new Map(
    [...new Map(before.earlier).set(before.current, now)].filter(
      ([count, time]) => count > current && !hasPassed(time + idleTimeoutMs),
    ),
  );
  return {
    desired: Math.min(maxReplicas, Math.max(minReplicas, current, ...earlier.keys())),
    needs: { current, earlier },
  };
}
