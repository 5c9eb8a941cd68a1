/** Sizes the current ReplicaSet of a Runtime that has `spec.autoscaling`. */

import type { Amounts } from "#api/kubernetes/quantity.ts";
import { settleMs } from "#api/runtimes/retirement.ts";
import type { Autoscaling } from "#api/runtimes/spec.ts";
import { hasDiskPressure, isReady, spaceOf } from "#controllers/pods.ts";
import type { ReplicaSet } from "#kube/builtin.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import { concat, pack, plainRequest, type Request } from "./demand.ts";
import {
  acceptsWork,
  drainingSince,
  isInactive,
  isLeaving,
  newTemplateReason,
  type ObservedState,
  type Plan,
  type PoolChange,
  type PoolPod,
} from "./observe.ts";

export interface ScaledPod extends PoolPod {
  /** The unfinished Runs that are assigned to the Pod. */
  readonly runs: readonly Request[];
  /** The next steps of the jobs on the Pod. New jobs cannot take their capacity. */
  readonly booked?: readonly Request[];
  /**
   * Whether the Pod holds a workspace that is in use or may be used again. Only a finished job's workspace is never
   * used again.
   */
  readonly hasLiveWorkspace: boolean;
  /** Whether the Pod holds a workspace that cannot be evicted, even if that workspace is about to be deleted. */
  readonly hasProtectedWorkspace: boolean;
  /** Whether the Pod holds the only copy of a workspace that still accepts Runs. */
  readonly hasBoundWorkspace: boolean;
  /** Whether the Pod holds the files of a failed job. */
  readonly hasFailedJob: boolean;
}

/**
 * When each Pod was last needed, by UID, in milliseconds since the epoch. It has entries only for Pods that are not
 * needed now.
 */
export type IdleSince = ReadonlyMap<string, number>;

/** The key in {@link IdleSince} for replicas that have no Pod, for example because of a quota. */
const withoutPod = "withoutPod";

/**
 * The key in {@link IdleSince} for the time at which a Pod's mark was first observed. The mark was stored before that
 * time.
 */
export const markKey = ({ pod }: PoolPod): string => `marked/${pod.metadata.uid}`;

export interface ObservedScaling {
  readonly policy: Autoscaling;
  readonly capacity: Amounts;
  /** The waiting Runs that any shared Pod could take. */
  readonly waiting: Iterable<Request>;
  /** Whether a workspace is bound as soon as a suitable Pod is ready. */
  readonly isBinding: boolean;
  readonly current: { readonly set: ReplicaSet; readonly pods: readonly ScaledPod[] } | undefined;
  readonly old: ObservedState["old"];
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

const isBusy = (poolPod: ScaledPod) => poolPod.runs.length > 0 || poolPod.hasLiveWorkspace;
const isDraining = (poolPod: ScaledPod) => drainingSince(poolPod) !== undefined;

/**
 * The order in which the scheduler fills Pods. Draining Pods come last, so they are reused only instead of a new Pod.
 * If only some idle Pods stay, they are the Pods with the files of failed jobs.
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
 * - A2: Mark a Pod for removal when it has not been needed for the idle timeout and holds only workspaces of finished
 *   jobs.
 * - A3: If a marked Pod is needed again or received work, remove the mark.
 * - A4: Remove the marked Pods when the marks have settled (see `api/runtimes/retirement.ts`).
 * - A5: If there are more Pods than the maximum, drain the emptiest Pods. They keep their work for as long as it takes.
 */
export function autoscale(observed: ObservedScaling, { now, hasPassed }: ReconcileTime): ScalePlan {
  const { policy, current } = observed;
  const activePods = (current?.pods ?? []).filter((poolPod) => !isInactive(poolPod)).sort(fullestFirst);
  const kept = activePods.slice(0, policy.maxReplicas);
  const { needed, missing } = demandOf(observed, kept);
  if (current === undefined) {
    const changes = [{ kind: "create", replicas: missing, reason: newTemplateReason } as const];
    return { changes, replicas: missing, idleSince: new Map() };
  }
  const { set } = current;
  const specReplicas = set.spec.replicas ?? 1;
  if (activePods.length > specReplicas) {
    // The ReplicaSet is deleting Pods, so it is too late to reuse them. Their deletion triggers another pass.
    return { changes: [], replicas: specReplicas, idleSince: observed.idleSince };
  }

  const changes: PoolChange[] = [];
  const idleSince = new Map<string, number>();
  const firstSeen = (key: string) => {
    const since = observed.idleSince.get(key) ?? now;
    idleSince.set(key, since);
    return since;
  };
  const hasTimedOut = (key: string) => hasPassed(firstSeen(key) + policy.idleTimeoutMs);

  const leaving = new Set<ScaledPod>();
  let settledAt = 0;
  for (const [index, poolPod] of activePods.entries()) {
    const { pod } = poolPod;
    const isExcess = index >= kept.length;
    const isUnwanted = isExcess || (!needed.has(poolPod) && (isLeaving(poolPod) || hasTimedOut(pod.metadata.uid)));
    if (isUnwanted && poolPod.runs.length === 0 && !poolPod.hasProtectedWorkspace) {
      leaving.add(poolPod);
      if (!isLeaving(poolPod) || !isDraining(poolPod)) changes.push({ kind: "retire", pod });
      else settledAt = Math.max(settledAt, firstSeen(markKey(poolPod)) + settleMs);
    } else if (isLeaving(poolPod) || (isDraining(poolPod) && !isExcess)) changes.push({ kind: "undrain", pod });
    else if (isExcess && !isDraining(poolPod)) changes.push({ kind: "drain", pod });
  }

  const wanted = activePods.length + missing;
  const hasSurplus = wanted < specReplicas && (specReplicas > policy.maxReplicas || hasTimedOut(withoutPod));
  if (wanted > specReplicas)
    changes.push({ kind: "grow", set, replicas: wanted, reason: "autoscaling needs more Pods" });
  else if (changes.length === 0 && (leaving.size > 0 || hasSurplus) && canShrink(observed, activePods)) {
    // The ReplicaSet cannot tell marked Pods apart, so they are all removed together.
    if (hasPassed(settledAt)) {
      const pods = [...leaving].map(({ pod }) => pod);
      const reason = "autoscaling needs fewer Pods";
      changes.push({ kind: "shrink", set, replicas: wanted - pods.length, pods, reason, onlyIfIdle: true });
    }
  }
  return {
    changes,
    replicas: kept.filter((poolPod) => !leaving.has(poolPod)).length + missing,
    idleSince,
  };
}

/** Returns the existing Pods that are needed, and the number of additional Pods. */
function demandOf(observed: ObservedScaling, pods: readonly ScaledPod[]): { needed: Set<ScaledPod>; missing: number } {
  const { minReplicas, maxReplicas, spareSlots } = observed.policy;
  const spare = Array<Request>(spareSlots).fill(plainRequest({ runs: 1 }));
  const counts = pack(
    // The free slots of a Pod with a full disk are unusable. If that Pod is idle, it recovers or is replaced.
    pods.map((poolPod) => [
      ...poolPod.runs,
      ...(poolPod.booked ?? []),
      ...(hasDiskPressure(poolPod.pod) && isBusy(poolPod) ? [plainRequest(observed.capacity)] : []),
    ]),
    concat(observed.waiting, spare),
    observed.capacity,
    maxReplicas,
    pods.map(({ pod }) => spaceOf(pod)),
  );
  const needed = new Set(pods.filter((poolPod, index) => isBusy(poolPod) || (counts[index] ?? 0) > 0));
  const added = counts.length - pods.length;
  // A rollout replaces each working Pod.
  const replaced = observed.old
    .flatMap((old) => old.pods)
    .filter((poolPod) => !isInactive(poolPod) && acceptsWork(poolPod)).length;
  const floor = Math.min(
    maxReplicas,
    Math.max(minReplicas, replaced, observed.rolloutReplicas ?? 0, observed.isBinding ? 1 : 0),
  );
  for (const poolPod of pods) if (needed.size + added < floor) needed.add(poolPod);
  return { needed, missing: Math.max(added, floor - needed.size) };
}

/** Whether lowering the replica count would delete only Pods that have no work. */
function canShrink({ current, isBinding }: ObservedScaling, activePods: readonly ScaledPod[]): boolean {
  // A binding that is in flight may have chosen a Pod just before it was marked.
  if (isBinding && activePods.some(({ pod }) => isReady(pod))) return false;
  // The ReplicaSet has Pods that the cache does not show yet.
  if ((current?.set.status?.replicas ?? 0) > activePods.length) return false;
  // The workspaces of finished jobs are evicted first, because a Retry could take one back at any time.
  if (activePods.some((poolPod) => isLeaving(poolPod) && poolPod.hasBoundWorkspace)) return false;
  // A ReplicaSet deletes Pods that are not ready first, whatever their deletion cost.
  return activePods.every(
    (poolPod) =>
      isReady(poolPod.pod) ||
      (poolPod.runs.length === 0 && !poolPod.hasProtectedWorkspace && !poolPod.hasBoundWorkspace),
  );
}
