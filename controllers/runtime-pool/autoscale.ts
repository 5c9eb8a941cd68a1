/** Sizes the current ReplicaSet of a Runtime that has `spec.autoscaling`. */

import type { Amounts } from "#api/kubernetes/quantity.ts";
import { settleMs } from "#api/runtimes/retirement.ts";
import type { Autoscaling } from "#api/runtimes/spec.ts";
import { hasDiskPressure, isReady, spaceOf } from "#controllers/pods.ts";
import type { ReplicaSet } from "#kube/builtin.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import { concat, pack, plainRequest, type Request } from "./demand.ts";
import {
  drainingSince,
  isGone,
  isLeaving,
  newTemplateReason,
  type Plan,
  type PoolChange,
  type PoolPod,
  type Seen,
  takesWork,
} from "./observe.ts";

export interface ScaledPod extends PoolPod {
  /** The unfinished Runs that are assigned to the Pod. */
  readonly runs: readonly Request[];
  /** The next steps of the jobs on the Pod. New jobs cannot take their capacity. */
  readonly booked?: readonly Request[];
  /** Whether the Pod holds a workspace that is in use or may be used again. Only a finished job's workspace is never used again. */
  readonly hasLiveWorkspace: boolean;
  /** Whether the Pod holds a workspace that cannot be evicted, even if that workspace is about to be deleted. */
  readonly hasProtectedWorkspace: boolean;
  /** Whether the Pod holds the only copy of a workspace that still accepts Runs. */
  readonly hasBoundWorkspace: boolean;
  /** Whether the Pod holds the files of a failed job. */
  readonly hasFailedJob: boolean;
}

/** When each Pod was last needed, by UID, in milliseconds since the epoch. It has entries only for Pods that are not needed now. */
export type IdleSince = ReadonlyMap<string, number>;

/** The key in {@link IdleSince} for replicas that have no Pod, for example because of a quota. */
const withoutPod = "withoutPod";

/** The key in {@link IdleSince} for the time at which a Pod's mark was first observed. The mark was stored before that time. */
export const markKey = ({ pod }: PoolPod): string => `marked/${pod.metadata.uid}`;

export interface SeenScaled {
  readonly policy: Autoscaling;
  readonly capacity: Amounts;
  /** The waiting Runs that any shared Pod could take. */
  readonly waiting: Iterable<Request>;
  /** Whether a workspace is bound as soon as a suitable Pod is ready. */
  readonly isBinding: boolean;
  readonly current: { readonly set: ReplicaSet; readonly pods: readonly ScaledPod[] } | undefined;
  readonly old: Seen["old"];
  /** The size of the pool before a rollout removed old Pods to free capacity. */
  readonly rolloutReplicas?: number | undefined;
  /** The result of the previous pass. If it is lost, the idle timeouts start again. */
  readonly idleSince: IdleSince;
}

export interface ScalePlan extends Plan {
  /** The number of Pods that should accept work. */
  readonly replicas: number;
  readonly idleSince: IdleSince;
}

const isBusy = (one: ScaledPod) => one.runs.length > 0 || one.hasLiveWorkspace;
const isDraining = (one: ScaledPod) => drainingSince(one) !== undefined;

/**
 * The order in which the scheduler fills Pods. Draining Pods come last, so they are reused only instead of a new Pod. If only some
 * idle Pods stay, they are the Pods with the files of failed jobs.
 */
const fullestFirst = (a: ScaledPod, b: ScaledPod) =>
  Number(isDraining(a)) - Number(isDraining(b)) ||
  b.runs.length - a.runs.length ||
  Number(isBusy(b)) - Number(isBusy(a)) ||
  Number(isReady(b.pod)) - Number(isReady(a.pod)) ||
  (isBusy(a) ? 0 : Number(b.hasFailedJob) - Number(a.hasFailedJob)) ||
  (a.pod.metadata.name < b.pod.metadata.name ? -1 : 1);

/**
 * Determines the changes that the current ReplicaSet needs.
 *
 * - A1: Add all Pods that the waiting Runs and jobs, the spare slots and the minimum need, in one step.
 * - A2: Mark a Pod for removal when it has not been needed for the idle timeout and holds only workspaces of finished jobs.
 * - A3: If a marked Pod is needed again or received work, remove the mark.
 * - A4: Remove the marked Pods when the marks have settled (see `api/runtimes/retirement.ts`).
 * - A5: If there are more Pods than the maximum, drain the emptiest Pods. They keep their work for as long as it takes.
 */
export function autoscale(seen: SeenScaled, { now, hasPassed }: ReconcileTime): ScalePlan {
  const { policy, current } = seen;
  const living = (current?.pods ?? []).filter((one) => !isGone(one)).sort(fullestFirst);
  const kept = living.slice(0, policy.maxReplicas);
  const { needed, missing } = demandOf(seen, kept);
  if (current === undefined) {
    const changes = [{ kind: "create", replicas: missing, reason: newTemplateReason } as const];
    return { changes, replicas: missing, idleSince: new Map() };
  }
  const { set } = current;
  const asked = set.spec.replicas ?? 1;
  if (living.length > asked) {
    // The ReplicaSet is deleting Pods, so it is too late to reuse them. Their deletion triggers another pass.
    return { changes: [], replicas: asked, idleSince: seen.idleSince };
  }

  const changes: PoolChange[] = [];
  const idleSince = new Map<string, number>();
  const firstSeen = (key: string) => {
    const since = seen.idleSince.get(key) ?? now;
    idleSince.set(key, since);
    return since;
  };
  const hasTimedOut = (key: string) => hasPassed(firstSeen(key) + policy.idleTimeoutMs);

  const leaving = new Set<ScaledPod>();
  let settledAt = 0;
  for (const [index, one] of living.entries()) {
    const { pod } = one;
    const isExcess = index >= kept.length;
    const isUnwanted = isExcess || (!needed.has(one) && (isLeaving(one) || hasTimedOut(pod.metadata.uid)));
    if (isUnwanted && one.runs.length === 0 && !one.hasProtectedWorkspace) {
      leaving.add(one);
      if (!isLeaving(one) || !isDraining(one)) changes.push({ kind: "retire", pod });
      else settledAt = Math.max(settledAt, firstSeen(markKey(one)) + settleMs);
    } else if (isLeaving(one) || (isDraining(one) && !isExcess)) changes.push({ kind: "undrain", pod });
    else if (isExcess && !isDraining(one)) changes.push({ kind: "drain", pod });
  }

  const wanted = living.length + missing;
  const hasSurplus = wanted < asked && (asked > policy.maxReplicas || hasTimedOut(withoutPod));
  if (wanted > asked) changes.push({ kind: "grow", set, replicas: wanted, reason: "autoscaling needs more Pods" });
  else if (changes.length === 0 && (leaving.size > 0 || hasSurplus) && canShrink(seen, living)) {
    // The ReplicaSet cannot tell marked Pods apart, so they are all removed together.
    if (hasPassed(settledAt)) {
      const pods = [...leaving].map(({ pod }) => pod);
      const reason = "autoscaling needs fewer Pods";
      changes.push({ kind: "shrink", set, replicas: wanted - pods.length, pods, reason, onlyIfIdle: true });
    }
  }
  return {
    changes,
    replicas: kept.filter((one) => !leaving.has(one)).length + missing,
    idleSince,
  };
}

/** Returns the existing Pods that are needed, and the number of additional Pods. */
function demandOf(seen: SeenScaled, pods: readonly ScaledPod[]): { needed: Set<ScaledPod>; missing: number } {
  const { minReplicas, maxReplicas, spareSlots } = seen.policy;
  const spare = Array<Request>(spareSlots).fill(plainRequest({ runs: 1 }));
  const counts = pack(
    // The free slots of a Pod with a full disk are unusable. If that Pod is idle, it recovers or is replaced.
    pods.map((one) => [
      ...one.runs,
      ...(one.booked ?? []),
      ...(hasDiskPressure(one.pod) && isBusy(one) ? [plainRequest(seen.capacity)] : []),
    ]),
    concat(seen.waiting, spare),
    seen.capacity,
    maxReplicas,
    pods.map(({ pod }) => spaceOf(pod)),
  );
  const needed = new Set(pods.filter((one, index) => isBusy(one) || (counts[index] ?? 0) > 0));
  const added = counts.length - pods.length;
  // A rollout replaces each working Pod.
  const replaced = seen.old.flatMap((old) => old.pods).filter((one) => !isGone(one) && takesWork(one)).length;
  const floor = Math.min(
    maxReplicas,
    Math.max(minReplicas, replaced, seen.rolloutReplicas ?? 0, seen.isBinding ? 1 : 0),
  );
  for (const one of pods) if (needed.size + added < floor) needed.add(one);
  return { needed, missing: Math.max(added, floor - needed.size) };
}

/** Whether lowering the replica count would delete only Pods that have no work. */
function canShrink({ current, isBinding }: SeenScaled, living: readonly ScaledPod[]): boolean {
  // A binding that is in flight may have chosen a Pod just before it was marked.
  if (isBinding && living.some(({ pod }) => isReady(pod))) return false;
  // The ReplicaSet has Pods that the cache does not show yet.
  if ((current?.set.status?.replicas ?? 0) > living.length) return false;
  // The workspaces of finished jobs are evicted first, because a Retry could take one back at any time.
  if (living.some((one) => isLeaving(one) && one.hasBoundWorkspace)) return false;
  // A ReplicaSet deletes Pods that are not ready first, whatever their deletion cost.
  return living.every(
    (one) => isReady(one.pod) || (one.runs.length === 0 && !one.hasProtectedWorkspace && !one.hasBoundWorkspace),
  );
}
