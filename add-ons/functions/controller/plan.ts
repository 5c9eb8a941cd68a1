import { fitsInSlotOf, slotWaitMs, waitsForSlot } from "#api/functions/handover.ts";
import type { FunctionRevision, FunctionStatus } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import type { ReconcileTimer } from "#kube/reconcile-time.ts";
import { parseTime } from "#util/time.ts";
import { lacksCommit } from "./commits.ts";
import { forgetTime, hasFailed, isFailing, retryTime } from "./failures.ts";
import {
  deployedRevision,
  latestRevision,
  type ObservedState,
  readyReplicas,
  wantedReplicas,
} from "./observed-state.ts";
import type { Replica } from "./replicas.ts";

/** One change to the replicas. Each change is idempotent, and is recomputed from the observed state. */
export type ReplicaChange =
  | { readonly type: "create"; readonly revision: FunctionRevision; readonly index: number }
  | { readonly type: "retire"; readonly run: Run; readonly reason: string }
  | { readonly type: "delete"; readonly runs: readonly Run[] };

/** How long a new replica waits for a Pod that the Runtime is adding. That Pod may never become ready. */
const podWaitMs = 120_000;

/** The limits of the time for which a restored replica serves before it gives up the only slot again. */
const minHandoverBackoffMs = 60_000;
const maxHandoverBackoffMs = 3_600_000;

/** The number of finished replicas that are kept as Runs. Older replicas leave only a record of their logs. */
const keptFinished = 3;

/**
 * How long a failed replica is kept after a later failure. A client that saw its name in the status is about to read
 * its log.
 */
const keptFailedMs = 30_000;

/**
 * Determines which replicas to start, retire and delete.
 *
 * - P1: Start the missing replicas of the latest revision. A replica whose Pod is draining counts as missing.
 * - P2: For each missing replica, keep one replica that is outdated or whose Pod is draining. Retire the others.
 * - P3: If those are too few during a rollout, start replicas of the deployed revision.
 * - P4: After a failure, wait for the back-off, and then start one replica at a time. Retry a failed rollout only
 *   with capacity that the deployed revision does not need.
 * - P5: If the Runtime is full during a rollout, and is not adding Pods, retire one outdated replica at a time.
 *   Retire the only replica only if the rollout would otherwise wait forever. P3 restores it if the new revision fails.
 * - P6: If replicas share a Pod and another Pod has become ready since, move one of them.
 * - P7: Until a revision from a Git branch has its commit, start one replica at a time.
 * - P8: Retire a replica that is recorded as failed because it did not load in time.
 */
export function plan(
  observed: ObservedState,
  status: FunctionStatus,
  { now, hasPassed, wakeAt }: ReconcileTimer,
): ReplicaChange[] {
  const latest = latestRevision(status);
  const deployed = deployedRevision(status);
  const wanted = wantedReplicas(observed, status);
  const desired = Math.min(observed.desired, wanted);
  const colocated = status.phase === "Deployed" ? colocatedReplica(observed) : undefined;
  const live = byPreference(observed.replicas.filter(({ state }) => state === "starting" || isReady({ state })));
  const overdue = live.find((replica) => !isReady(replica) && replica.run.metadata.name === latest?.failure?.run);
  const remaining = live.filter((replica) => !replica.isLeaving && replica !== colocated && replica !== overdue);

  const current = remaining.filter(({ hash }) => hash === latest?.hash).slice(0, wanted);
  const missing = Math.max(0, desired - current.filter(isReady).length);
  const outdated = remaining.filter(({ hash }) => hash !== latest?.hash);
  const leaving = live.filter((replica) => !remaining.includes(replica));
  const substitutes = [...outdated, ...leaving].filter(isReady).slice(0, missing);

  const waiting = status.phase === "Progressing" ? current.find(({ run }) => waitsForSlot(run)) : undefined;
  const blocked = waiting && observed.replicas.some((other) => fitsInPlaceOf(waiting, other)) ? waiting : undefined;
  const canRetireOne = blocked !== undefined && desired > 1 && !observed.isRuntimeGrowing;
  const minimum = canRetireOne ? desired - 1 : desired;
  // No event reports that the Runtime has stopped growing, or that it stays full.
  if (blocked !== undefined) wakeAt(now + slotWaitMs);

  const serving = [...current, ...substitutes].filter(
    (replica) => isReady(replica) && remaining.includes(replica),
  ).length;
  const gap = Math.max(0, minimum - serving);
  const fallbacks = outdated.filter((replica) => !isReady(replica) && replica.hash === deployed?.hash).slice(0, gap);

  const { runtime } = observed.owner.spec.template.spec;
  const placed = fallbacks.filter((replica) => podOf(replica) !== undefined || replica.run.spec.runtime !== runtime);
  const holdsRetries = status.phase === "Failed" && !mayRetry(observed, status, placed.length < gap);
  // No event reports that a slot has become free.
  if (holdsRetries) wakeAt(now + slotWaitMs);

  const allowed = current.filter((replica) => !holdsRetries || podOf(replica) !== undefined);
  const kept = new Set([...allowed, ...substitutes, ...fallbacks]);
  if (blocked !== undefined && kept.size === live.length && !freesSlotSoon(observed)) {
    const blocker = substitutes.findLast((other) => !other.isLeaving && fitsInPlaceOf(blocked, other));
    const isDue = blocker !== undefined && hasPassed(createdAt(blocked) + slotWaitMs);
    if (isDue && (serving > minimum || givesUpOnlySlot(blocker, blocked, observed, hasPassed))) kept.delete(blocker);
  }

  const isSlotReserved = blocked !== undefined && desired === 1 && isHandingOver(blocked, observed, hasPassed);

  const start = (revision: FunctionRevision | undefined, count: number): FunctionRevision[] => {
    if (revision === undefined || count <= 0 || !hasPassed(retryTime(revision))) return [];
    if (lacksCommit(observed, revision))
      return live.some((replica) => replica.hash === revision.hash && !isReady(replica)) ? [] : [revision];
    if (!isFailing(observed, revision)) return Array.from({ length: count }, () => revision);
    return [...kept].some((replica) => replica.hash === revision.hash && !isReady(replica)) ? [] : [revision];
  };

  const starts = [
    ...(holdsRetries ? [] : start(latest, wanted - current.length)),
    ...(deployed === latest || isSlotReserved ? [] : start(deployed, gap - fallbacks.length)),
  ];

  const first = (status.createdReplicas ?? 0) + 1;
  const expired = expiredReplicas(observed, status, hasPassed).map(({ run }) => run);
  return [
    ...starts.map((revision, offset) => ({ type: "create", revision, index: first + offset }) as const),
    ...live
      .filter((replica) => !kept.has(replica))
      .map((replica) => ({ type: "retire", run: replica.run, reason: whyRetired(replica, observed, status) }) as const),
    ...(expired.length > 0 ? [{ type: "delete", runs: expired } as const] : []),
  ];
}

const isReady = ({ state }: Pick<Replica, "state">): boolean => state === "ready";
const podOf = ({ run }: Replica): string | undefined => run.status?.assignedPodUID;
const createdAt = ({ run }: Replica): number => parseTime(run.metadata.creationTimestamp) ?? 0;

/** Whether a replica of the latest template has waited so long that the Runtime no longer counts as growing. */
export const isPodOverdue = (
  { replicas, hash }: Pick<ObservedState, "replicas" | "hash">,
  { hasPassed }: ReconcileTimer,
): boolean =>
  replicas.some(
    (replica) => replica.hash === hash && waitsForSlot(replica.run) && hasPassed(createdAt(replica) + podWaitMs),
  );

/** Whether the slot of a replica of another revision is enough for a waiting replica. */
const fitsInPlaceOf = ({ hash, run }: Replica, other: Replica): boolean =>
  other.hash !== hash && podOf(other) !== undefined && fitsInSlotOf(run.spec, other.run.spec);

function givesUpOnlySlot(
  blocker: Replica,
  blocked: Replica,
  observed: ObservedState,
  hasPassed: (time: number) => boolean,
): boolean {
  const wasRestored = blocker.index > blocked.index;
  if (observed.desired !== 1 || (wasRestored && !hasPassed(nextHandoverTime(blocker, blocked)))) return false;
  return observed.staysFull(blocked.run, blocker.run);
}

/** A restored replica serves for as long as the rollout had waited, so that calls are interrupted less and less often. */
function nextHandoverTime(restored: Replica, blocked: Replica): number {
  const startedAt = parseTime(restored.run.status?.startTime) ?? createdAt(restored);
  return startedAt + Math.min(Math.max(startedAt - createdAt(blocked), minHandoverBackoffMs), maxHandoverBackoffMs);
}

/**
 * Whether a retry of the failed revision may wait for a Pod. On a full Runtime, it would be ahead of working code in
 * the queue for the next free slot.
 *
 * @param lacksSlot whether a missing replica of the deployed revision needs a slot
 */
function mayRetry(observed: ObservedState, status: FunctionStatus, lacksSlot: boolean): boolean {
  const deployed = deployedRevision(status);
  if (deployed === undefined || deployed === latestRevision(status)) return observed.hasCapacity();

  // A deployed revision that keeps failing must not block the retries, which may be the only way to recover.
  const keepsFailing = isFailing(observed, deployed) && (deployed.failure?.count ?? 0) > 1;
  return (!lacksSlot || keepsFailing) && observed.hasCapacity();
}

/** Whether a slot is being freed for a waiting replica. A new replica of the old revision could take that slot back. */
const isHandingOver = (blocked: Replica, { replicas }: ObservedState, hasPassed: (time: number) => boolean): boolean =>
  replicas.some((other) => {
    if (!fitsInPlaceOf(blocked, other)) return false;

    const freedAt = parseTime(other.run.status?.completionTime);
    return freedAt === undefined ? other.state === "retiring" : !hasPassed(freedAt + slotWaitMs);
  });

/** Whether a replica is finishing its calls, or is loading and will then replace another replica. */
const freesSlotSoon = ({ replicas }: ObservedState): boolean =>
  replicas.some(
    (replica) => replica.state === "retiring" || (replica.state === "starting" && !waitsForSlot(replica.run)),
  );

/** Sorts the replicas so that the most useful come first. */
function byPreference(replicas: readonly Replica[]): Replica[] {
  const rank = (replica: Replica): number => {
    if (!isReady(replica)) return podOf(replica) === undefined ? 3 : 2;

    // Of the replicas that share a Pod, the newest stays. If it were retired, P6 would repeat a move that did not help.
    const isSuperseded = (other: Replica): boolean =>
      isReady(other) && other.hash === replica.hash && podOf(other) === podOf(replica) && other.index > replica.index;
    return Number(replicas.some(isSuperseded));
  };

  const ranks = new Map(replicas.map((replica) => [replica, rank(replica)]));
  return replicas.toSorted((a, b) => (ranks.get(a) ?? 0) - (ranks.get(b) ?? 0) || a.index - b.index);
}

/** Returns a replica that shares its Pod, and was created before an unused Pod became ready. */
function colocatedReplica(observed: ObservedState): Replica | undefined {
  const byPod = Map.groupBy(readyReplicas(observed, observed.hash), podOf);
  const shared = [...byPod.values()].filter((together) => together.length > 1);
  const unused = shared.length === 0 ? [] : observed.openPods().filter(({ uid }) => !byPod.has(uid));
  const newest = Math.max(...unused.map(({ readySince }) => readySince));
  return shared.find((together) => together.every((replica) => createdAt(replica) <= newest))?.[0];
}

function whyRetired(
  { hash, isLeaving, run }: Replica,
  observed: ObservedState,
  { phase, revision, revisions }: FunctionStatus,
): string {
  if (phase === "Terminating") return "the Function is being deleted";
  if (hash !== observed.hash) return `revision ${revision} replaces this replica`;
  if (run.metadata.name === revisions?.at(-1)?.failure?.run) return "the replica did not load in time";
  if (phase === "Failed" && run.status?.assignedPodUID === undefined) return "the Runtime has no free slot for a retry";
  return isLeaving ? "the Pod is draining or is not ready" : "the Function no longer needs this replica";
}

/** Returns the finished replicas, except for the newest ones and those that a recent or current failure refers to. */
function expiredReplicas(
  observed: ObservedState,
  status: FunctionStatus,
  hasPassed: (time: number) => boolean,
): Replica[] {
  if (status.phase === "Terminating") return []; // the garbage collector deletes them

  const cited = [latestRevision(status), deployedRevision(status)].flatMap((revision) => {
    const time = revision && forgetTime(observed, status, revision);
    return time !== undefined && hasPassed(time) ? [] : (revision?.failure?.run ?? []);
  });
  const finished = observed.replicas.filter(
    ({ state, run }) => state === "finished" && run.metadata.deletionTimestamp === undefined,
  );
  const isStale = ({ hash, run }: Replica): boolean => {
    const failure = status.revisions?.find((revision) => revision.hash === hash)?.failure;
    return !cited.includes(run.metadata.name) && hasPassed((parseTime(failure?.time) ?? 0) + keptFailedMs);
  };

  return [
    ...finished.filter((replica) => hasFailed(replica) && isStale(replica)),
    ...finished.filter((replica) => !hasFailed(replica)).slice(0, -keptFinished),
  ];
}
