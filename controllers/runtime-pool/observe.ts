import { annotations } from "#api/labels.ts";
import { leavingCost, settleMs } from "#api/runtimes/retirement.ts";
import { hasEnded, isDeleting, isReady as isPodReady } from "#controllers/pods.ts";
import type { Pod, ReplicaSet } from "#kube/builtin.ts";
import type { ReconcileTime, ReconcileTimer } from "#kube/reconcile-time.ts";
import { parseTime } from "#util/time.ts";
import { quotaRetryMs, quotaRetryTime, shortageOf } from "./shortage.ts";

/** A Pod of the pool and what it holds. */
export interface PoolPod {
  readonly pod: Pod;
  /** The number of unfinished Runs that are assigned to the Pod. */
  readonly activeRuns: number;
  /** Whether one of those Runs is a task. Sessions and functions do not end without being asked. */
  readonly hasTask?: boolean;
  /** Whether the Pod holds a workspace whose files are still needed. */
  readonly holdsWorkspace: boolean;
  /** Names one Run or bound workspace on the Pod, apart from the workspaces of finished jobs. */
  readonly holder?: string | undefined;
}

export interface Seen {
  readonly replicas: number;
  readonly drainTimeoutMs: number;
  /** Replaces the drain timeout for a Pod that has tasks or workspaces. */
  readonly waitTimeoutMs?: number;
  /** The number of Pods that must keep accepting work while a rollout frees capacity. If undefined, it frees none. */
  readonly minAvailable?: number | undefined;
  /** The ReplicaSet of the current template, or undefined if it has not been created yet. */
  readonly current: { readonly set: ReplicaSet; readonly pods: readonly PoolPod[] } | undefined;
  /** The ReplicaSets of earlier templates. */
  readonly old: readonly { readonly set: ReplicaSet; readonly pods: readonly PoolPod[] }[];
}

/** Annotations or labels to set. A null value removes the key. */
export type Marks = Readonly<Record<string, string | null>>;

/** One change to the pool. Each change is idempotent, and is recomputed from the observed state. The `reason` is for the log. */
export type PoolChange =
  | { readonly kind: "create"; readonly replicas: number; readonly reservedFor?: string; readonly reason: string }
  /** Reserves an isolated Pod for the workspace with this UID, or ends the reservation. */
  | { readonly kind: "reserve"; readonly set: ReplicaSet; readonly workspace: string | undefined }
  /** Marks a Pod as draining, so that it gets no new work, or removes the mark. */
  | { readonly kind: "drain"; readonly pod: Pod }
  | { readonly kind: "undrain"; readonly pod: Pod }
  /** Marks an idle Pod as draining, and as the Pod that its ReplicaSet deletes first. */
  | { readonly kind: "retire"; readonly pod: Pod }
  | { readonly kind: "annotate"; readonly pod: Pod; readonly annotations: Marks; readonly labels?: Marks }
  /** Scales the ReplicaSet down by exactly these Pods. */
  | {
      readonly kind: "shrink";
      readonly set: ReplicaSet;
      readonly replicas: number;
      readonly pods: readonly Pod[];
      readonly reason: string;
      /** Skips the change if the API server has an unfinished Run on one of the Pods. */
      readonly onlyIfIdle?: true;
    }
  | { readonly kind: "grow"; readonly set: ReplicaSet; readonly replicas: number; readonly reason: string }
  | { readonly kind: "retry"; readonly set: ReplicaSet }
  | { readonly kind: "remove"; readonly set: ReplicaSet; readonly reason: string };

export interface Plan {
  readonly changes: readonly PoolChange[];
}

export const newTemplateReason = "the Runtime has no Pods with its current template";

export const isGone = ({ pod }: PoolPod) => isDeleting(pod) || hasEnded(pod);
const isReady = ({ pod }: PoolPod) => isPodReady(pod);
export const isLeaving = ({ pod }: PoolPod) => pod.metadata.annotations?.[annotations.deletionCost] === leavingCost;
export const drainingSince = ({ pod }: PoolPod) => parseTime(pod.metadata.annotations?.[annotations.draining]);
export const takesWork = (one: PoolPod) => isReady(one) && drainingSince(one) === undefined;
export const isIdle = (one: PoolPod) => one.activeRuns === 0 && !one.holdsWorkspace;

/**
 * Determines the changes that the pool needs.
 *
 * - S1: If the current template has no ReplicaSet, create it with all replicas.
 * - S2: While new Pods are not ready, keep as many old Pods working as are missing.
 * - S3: When enough new Pods are ready, drain the old Pods and delete the idle ones.
 * - S4: To scale up, first remove drain marks and then add replicas.
 * - S5: To scale down, drain the emptiest Pods and delete the idle ones.
 * - S6: Delete a Pod that has drained for longer than its timeout, along with its work.
 * - S7: If a busy Pod is not ready, wait before deleting others, because its ReplicaSet would delete that Pod instead.
 * - S8: Remove an old ReplicaSet that has no Pods.
 * - S9: If new Pods are waiting for capacity, remove empty old Pods down to the minimum, but never the last working Pod.
 */
export function observe(seen: Seen, time: ReconcileTime): Plan {
  if (seen.current === undefined)
    return { changes: [{ kind: "create", replicas: seen.replicas, reason: newTemplateReason }] };
  return { changes: [...shapeCurrent(seen.current, seen, time), ...shapeOld(seen, time)] };
}

/** Like {@link observe}, but plans only the ReplicaSets of earlier templates. */
export function observeOld(seen: Seen, time: ReconcileTime): Plan {
  return { changes: shapeOld(seen, time) };
}

/** Whether all of these Pods were marked as draining at least this long ago. */
export const haveDrainedFor = (ms: number, pods: readonly PoolPod[], { now, hasPassed }: ReconcileTime): boolean =>
  pods.every((one) => hasPassed((drainingSince(one) ?? now) + ms));

/** How a rollout treats the old Pods that stand in for new Pods that are not ready yet. */
export interface Rollout {
  /** The number of new Pods that accept work. */
  readonly updated: number;
  /** The number of new Pods that are waiting for capacity. */
  readonly shortage: number;
  /** The old Pods that continue to accept work. */
  readonly kept: readonly PoolPod[];
  /** The old Pods that are removed early, to free capacity. */
  readonly displaced: readonly PoolPod[];
}

export function rolloutOf({ current, old, replicas, minAvailable = Number.POSITIVE_INFINITY }: Seen): Rollout {
  const fresh = current === undefined ? [] : livingOf(current.set, current.pods);
  const updated = fresh.filter(takesWork).length;
  const shortage =
    current === undefined
      ? 0
      : shortageOf(
          current.set,
          fresh.map(({ pod }) => pod),
        );
  const isHeld = (one: PoolPod) => one.holder !== undefined;
  // A Pod that is not ready does no work, so it need not wait for its replacement.
  const standIns = old
    .flatMap(({ set, pods }) => livingOf(set, pods))
    .filter((one) => takesWork(one) || (isReady(one) && isLeaving(one)))
    .sort((a, b) => Number(isLeaving(a)) - Number(isLeaving(b)) || Number(isHeld(b)) - Number(isHeld(a)))
    .slice(0, Math.max(0, replicas - updated));
  const count = Math.min(shortage, updated + standIns.length - Math.max(1, minAvailable));
  const displaced = count > 0 ? standIns.filter((one) => !isHeld(one)).slice(-count) : [];
  return { updated, shortage, displaced, kept: standIns.filter((one) => !displaced.includes(one)) };
}

function shapeOld(seen: Seen, time: ReconcileTime): PoolChange[] {
  if (seen.current === undefined || seen.old.length === 0) return [];
  const { kept, displaced } = rolloutOf(seen);
  const marks = [
    ...kept.filter(isLeaving).map(({ pod }): PoolChange => ({ kind: "undrain", pod })),
    ...displaced.filter(takesWork).map(({ pod }): PoolChange => ({ kind: "retire", pod })),
  ];
  // A Run or a workspace that was in flight can still arrive. The ReplicaSet cannot tell marked Pods apart, so they all wait.
  const hasSettled = haveDrainedFor(settleMs, displaced, time);
  const changes = seen.old.flatMap(({ set, pods }): PoolChange[] => {
    const living = livingOf(set, pods);
    if (living.length === 0 && (set.spec.replicas ?? 0) === 0)
      return [{ kind: "remove", set, reason: "its template is outdated, and it has no Pods left" }];
    const early = living.filter((one) => displaced.includes(one));
    const leaving = living.filter((one) => !kept.includes(one) && !early.includes(one));
    if (early.length > 0 && !hasSettled) return markDraining(leaving);
    const removal: PoolChange[] =
      early.length > 0 && !wouldMiss(early, living)
        ? [
            {
              kind: "shrink",
              set,
              replicas: living.length - early.length,
              pods: early.map(({ pod }) => pod),
              reason: "the Pods with the new template are waiting for capacity",
              onlyIfIdle: true,
            },
          ]
        : letGo({ set, living, leaving, replicas: living.length, reason: "a rollout replaces the Pods" }, seen, time);
    return [...markDraining(leaving), ...removal];
  });
  return [...marks, ...changes];
}

/** Makes a ReplicaSet that exceeds a quota try again periodically. */
export function observeQuota(set: ReplicaSet | undefined, time: ReconcileTimer): Plan {
  if (set === undefined || !time.hasPassed(quotaRetryTime(set))) return { changes: [] };
  time.wakeAt(time.now + quotaRetryMs);
  return { changes: [{ kind: "retry", set }] };
}

function shapeCurrent(
  { set, pods }: { set: ReplicaSet; pods: readonly PoolPod[] },
  seen: Seen,
  time: ReconcileTime,
): PoolChange[] {
  const living = livingOf(set, pods);
  const draining = living.filter((one) => drainingSince(one) !== undefined);
  const asked = set.spec.replicas ?? 1;
  const surplus = asked - draining.length - seen.replicas;
  const reason = `the Runtime needs ${seen.replicas} ${seen.replicas === 1 ? "Pod" : "Pods"}`;
  if (surplus < 0) {
    const back = draining.slice(0, -surplus);
    const grow = -surplus - back.length;
    return [
      ...back.map(({ pod }): PoolChange => ({ kind: "undrain", pod })),
      ...(grow > 0 ? [{ kind: "grow", set, replicas: asked + grow, reason } as const] : []),
    ];
  }
  // Replicas that have no Pod yet are free to remove. The rest follows in the next pass.
  const withoutPod = Math.min(surplus, Math.max(0, asked - living.length));
  if (withoutPod > 0) return [{ kind: "shrink", set, replicas: asked - withoutPod, pods: [], reason }];
  const staying = living.filter((one) => drainingSince(one) === undefined);
  const leaving = surplus === 0 ? draining : [...draining, ...staying.sort(emptiestFirst).slice(0, surplus)];
  return [...markDraining(leaving), ...letGo({ set, living, leaving, replicas: asked, reason }, seen, time)];
}

/**
 * Returns the Pods of a ReplicaSet that will remain unless something else changes. Pods in excess of its replica count have
 * already been removed by a scale-down. They look alive until they are deleted, and must not be counted twice.
 */
export function livingOf<P extends PoolPod>(set: ReplicaSet, pods: readonly P[]): P[] {
  const existing = pods.filter((one) => !isGone(one));
  let doomed = Math.max(0, existing.length - (set.spec.replicas ?? 1));
  return existing.filter((one) => !isLeaving(one) || doomed-- <= 0);
}

const emptiestFirst = (a: PoolPod, b: PoolPod) =>
  Number(isReady(a)) - Number(isReady(b)) ||
  Number(a.holdsWorkspace) - Number(b.holdsWorkspace) ||
  a.activeRuns - b.activeRuns ||
  (a.pod.metadata.name < b.pod.metadata.name ? -1 : 1);

const markDraining = (pods: readonly PoolPod[]): PoolChange[] =>
  pods.filter((one) => drainingSince(one) === undefined).map(({ pod }) => ({ kind: "drain", pod }));

/**
 * Whether a ReplicaSet would delete other Pods than the chosen ones. It compares deletion costs only among equally ready Pods
 * (`ActivePodsWithRanks` in pkg/controller/controller_utils.go), so it would first delete a busy Pod that is briefly not ready.
 */
function wouldMiss(chosen: readonly PoolPod[], living: readonly PoolPod[]): boolean {
  return chosen.some(isReady) && living.some((one) => !chosen.includes(one) && !isReady(one) && !isIdle(one));
}

interface Leave {
  readonly set: ReplicaSet;
  readonly living: readonly PoolPod[];
  readonly leaving: readonly PoolPod[];
  /** The ReplicaSet's replica count before the change. */
  readonly replicas: number;
  readonly reason: string;
}

const timeoutOf = (one: PoolPod, { drainTimeoutMs, waitTimeoutMs = drainTimeoutMs }: Seen): number =>
  one.hasTask || one.holdsWorkspace ? waitTimeoutMs : drainTimeoutMs;

/** Returns when a draining Pod is deleted even if it still has work, or undefined if the Pod is not draining. */
export function removalDeadline(one: PoolPod, seen: Seen): number | undefined {
  const since = drainingSince(one);
  return since === undefined ? undefined : since + timeoutOf(one, seen);
}

/** Removes draining Pods that are idle or have timed out from their ReplicaSet. */
function letGo({ set, living, leaving, replicas, reason }: Leave, seen: Seen, time: ReconcileTime): PoolChange[] {
  const over: PoolPod[] = [];
  for (const one of leaving) {
    const deadline = removalDeadline(one, seen);
    // The Pod must be marked first, because an assignment in flight could still reach an unmarked Pod.
    if (deadline === undefined) continue;
    if (isIdle(one) || time.hasPassed(deadline)) over.push(one);
  }
  // The busy Pod has until its own timeout to become ready. A change to the Pod triggers another pass.
  const timeoutMs = Math.max(...living.filter((one) => !isReady(one)).map((one) => timeoutOf(one, seen)));
  if (wouldMiss(over, living) && !haveDrainedFor(timeoutMs, over, time)) return [];
  const wanted = replicas - over.length;
  if (over.length === 0 && (set.spec.replicas ?? 1) === wanted) return [];
  const why = over.every(isIdle) ? reason : `${reason}, and the time for their work to finish has passed`;
  return [{ kind: "shrink", set, replicas: wanted, pods: over.map(({ pod }) => pod), reason: why }];
}
