/** Plans the shared Pods of a Runtime. Each size has a ReplicaSet, and all sizes share `autoscaling.maxReplicas`. */
import { sharedCoresAnnotation } from "#api/batches/children.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { isDeleting } from "#api/meta.ts";
import { capacityOfSize, hasSizes, type Size, sizeOfPod, templateSize } from "#api/runtimes/sizes.ts";
import {
  type Autoscaling,
  autoscalingOf,
  drainTimeoutOf,
  replicasOf,
  sizingOf,
  waitTimeoutOf,
} from "#api/runtimes/spec.ts";
import { isDraining } from "#controllers/pods.ts";
import type { Node, Pod, PodTemplateSpec } from "#kube/builtin.ts";
import type { ReconcileTimer } from "#kube/reconcile-time.ts";
import { parseTime } from "#util/time.ts";
import { autoscale, type ScalePlan } from "./autoscale.ts";
import { type Contender, footprintOf, isInTheWayOf, mustGiveWayTo, wantsReplicaOf } from "./contention.ts";
import { isStranded, type PlacedSet, type Split, splitCordoned, withCordoned } from "./cordon.ts";
import { limitGrowth, type Machine, type Queue } from "./growth.ts";
import {
  acceptsWork,
  isInactive,
  type ObservedState,
  observe,
  observeOld,
  observeQuota,
  type Plan,
  type PoolChange,
  type Rollout,
  rolloutOf,
} from "./observe.ts";
import type { IdleSince, ObservedScaling, Sharing } from "./observed-scaling.ts";
import { minAvailableOf } from "./rollout-status.ts";
import { sizedHash, sizedTemplate } from "./sized-template.ts";
import { observeStuckPods } from "./stuck-pods.ts";
import type { Demand } from "./usage.ts";

export interface ObservedSharedPods {
  readonly runtime: Runtime;
  readonly template: PodTemplateSpec;
  readonly hash: string;
  readonly sets: readonly PlacedSet[];
  readonly demand: Demand["bySize"];
  /** The Pods that any pool is waiting for. */
  readonly contenders: readonly Contender[];
  readonly keepsFailedJobs: boolean;
  nodeOf(pod: Pod): Node | undefined;
  readonly activityOf?: Machine["activityOf"] | undefined;
  /** The results of the previous pass. */
  readonly queue: Queue | undefined;
  readonly idleSince: ReadonlyMap<Size, IdleSince>;
}

/** The Pods of one size. */
interface Group {
  readonly size: Size;
  readonly template: PodTemplateSpec;
  readonly hash: string;
  /** The ReplicaSets of the current template and of earlier templates. */
  readonly sets: readonly PlacedSet[];
  readonly split: Split | undefined;
  readonly observed: ObservedState & Pick<ObservedScaling, "current">;
}

export interface GroupPlan extends Group, ScalePlan {
  /** Only the size of the template has a queue, because larger Pods have no growth limit. */
  readonly queue?: Queue;
}

/** Returns a plan for each size, starting with the size of the template. */
export function planSharedPods(pool: ObservedSharedPods, time: ReconcileTimer): [GroupPlan, ...GroupPlan[]] {
  const sizes = new Set([
    templateSize,
    ...pool.sets.map(({ set }) => sizeOfPod(set.spec.template)),
    ...pool.demand.keys(),
  ]);
  const groups = [...sizes].map((size) => gatherGroup(pool, size, time));
  const plans = planInTurn(pool, groups, time);
  const main = plans.find(({ size }) => size === templateSize) as GroupPlan;
  const larger = plans.filter((plan) => plan !== main).sort((a, b) => (a.size < b.size ? -1 : 1));

  // A fixed pool of zero Pods never starts the new template, so its larger Pods must not wait for that.
  const rollout = main.replicas === 0 ? undefined : rolloutOf(main.observed);
  const withRollout = (plan: GroupPlan): GroupPlan => {
    const replicas = rollout ? oldPodsToKeep(plan.observed.old, rollout) : 0;
    const { changes } = observeOld(
      { ...plan.observed, current: main.observed.current, replicas, minAvailable: undefined },
      time,
    );
    return { ...plan, changes: [...plan.changes, ...changes] };
  };

  return [main, ...larger.map(withRollout)];
}

/**
 * A pool that shares the cluster does not replace each old Pod, so it keeps them all until the new template has proved
 * that it starts. If the first new Pod lacks capacity, they make way one at a time.
 */
function oldPodsToKeep(old: ObservedState["old"], { updated, shortage }: Rollout): number {
  if (updated > 0) return 0;

  const pods = old.flatMap((set) => set.pods);
  const working = pods.filter((poolPod) => !isInactive(poolPod) && acceptsWork(poolPod)).length;
  const isMakingWay = pods.some(({ pod }) => isDeleting(pod) || isDraining(pod));
  return shortage > 0 && !isMakingWay ? Math.max(0, working - 1) : working;
}

function gatherGroup({ runtime, sets, ...pool }: ObservedSharedPods, size: Size, time: ReconcileTimer): Group {
  const hash = sizedHash(pool.hash, size);
  const ofSize = sets.filter(({ set }) => sizeOfPod(set.spec.template) === size);
  const current = ofSize.find(({ set }) => set.metadata.labels?.[labels.templateHash] === hash);
  const split = current && splitCordoned(current, (pod) => isStranded(pod, current.set, pool.nodeOf(pod), time));
  const observed = {
    replicas: replicasOf(runtime.spec),
    drainTimeoutMs: drainTimeoutOf(runtime.spec),
    waitTimeoutMs: waitTimeoutOf(runtime.spec),
    minAvailable: minAvailableOf(runtime, split?.open),
    current: split?.open,
    old: ofSize.filter((placed) => placed !== current),
  };
  return {
    size,
    hash,
    sets: ofSize,
    split,
    observed,
    template: sizedTemplate(pool.template, size, sizingOf(runtime.spec)),
  };
}

const replicasIn = ({ observed: { current } }: Group): number => (current ? (current.set.spec.replicas ?? 1) : 0);

/** Divides the unused replicas among the sizes that have waiting work. The sizes with the fewest Pods come first. */
function planInTurn(pool: ObservedSharedPods, groups: readonly Group[], time: ReconcileTimer): GroupPlan[] {
  const { minReplicas = 0, maxReplicas = 0 } = autoscalingOf(pool.runtime.spec) ?? {};
  const reserved = (group: Group) => Math.max(replicasIn(group), group.size === templateSize ? minReplicas : 0);
  // The minimum never makes way, so it must not use all replicas.
  const total = Math.max(maxReplicas, minReplicas + 1);
  let unused = Math.max(0, total - groups.reduce((sum, group) => sum + reserved(group), 0));
  let waitingSizes = pool.demand.size;

  return groups
    .toSorted((a, b) => replicasIn(a) - replicasIn(b))
    .map((group) => {
      const allowance = reserved(group) + Math.ceil(unused / Math.max(1, waitingSizes));
      const plan = (group.size === templateSize ? planMain : planLarger)(pool, group, allowance, time);
      unused = Math.max(0, unused - Math.max(0, plan.wanted - reserved(group)));
      if (pool.demand.has(group.size)) waitingSizes--;
      return plan;
    });
}

function planMain(pool: ObservedSharedPods, group: Group, allowance: number, time: ReconcileTimer): GroupPlan {
  const { runtime } = pool;
  const { observed, split } = group;
  const policy = autoscalingOf(runtime.spec);
  if (policy === undefined) {
    const changes = withMaintenance(observe(observed, time), [], split, time);
    const { replicas } = observed;
    return {
      ...group,
      changes,
      replicas,
      wanted: replicas,
      lacksReplicas: false,
      hasQueue: false,
      idleSince: new Map(),
    };
  }

  const queue = pool.queue ?? { since: time.now, replicas: replicasIn(group) };
  const scaling = {
    ...gatherScaling(pool, group, policy),
    ...gatherMainScaling(pool, group, allowance, time),
    ...gatherGrowthLimit(pool, queue, time),
  };
  const plan = { ...autoscale(scaling, time), queue };
  const oldPods = hasSizes(runtime.spec) ? oldPodsToKeep(observed.old, rolloutOf(observed)) : 0;
  const rollout = observeOld({ ...observed, replicas: Math.max(plan.replicas, oldPods) }, time);
  return { ...group, ...plan, changes: withMaintenance(plan, rollout.changes, split, time) };
}

function gatherMainScaling(pool: ObservedSharedPods, group: Group, allowance: number, time: ReconcileTimer) {
  const { runtime } = pool;
  const { observed } = group;
  // Outdated larger Pods drain only after a Pod of the new template has started, so the pool needs at least one.
  const floor = pool.sets.some((placed) => isOutdatedLarger(pool, placed)) ? 1 : 0;
  if (!hasSizes(runtime.spec)) {
    const isShort = observed.old.length > 0 && rolloutOf(observed).shortage > 0;
    return { floor: isShort ? runtime.status?.rolloutReplicas : floor };
  }

  return { sharing: gatherSharing(pool, group, allowance), floor: isSweepDue(runtime, time) ? 1 : floor };
}

/** A pool grows slowly if it shares the cluster, or if its Pods share the cores of one machine. */
function gatherGrowthLimit(
  { runtime, demand, activityOf }: ObservedSharedPods,
  queue: Queue,
  time: ReconcileTimer,
): Pick<ObservedScaling, "limitGrowth"> {
  const cores = runtime.metadata.annotations?.[sharedCoresAnnotation];
  if (!hasSizes(runtime.spec) && cores === undefined) return {};

  // Spare slots alone are added without a limit.
  const waiting = demand.get(templateSize);
  if (waiting === undefined) return {};

  const slotsPerPod = capacityOfSize(templateSize, sizingOf(runtime.spec)).runs || 1;
  const waitingPods = waiting.count / slotsPerPod;
  const machine = activityOf && Number(cores) > 0 ? { cores: Number(cores), slotsPerPod, activityOf } : undefined;
  return { limitGrowth: (load) => limitGrowth({ ...load, queue, waitingPods, machine }, time) };
}

function isOutdatedLarger({ hash }: ObservedSharedPods, { set }: PlacedSet): boolean {
  const size = sizeOfPod(set.spec.template);
  return size !== templateSize && set.metadata.labels?.[labels.templateHash] !== sizedHash(hash, size);
}

/** Larger Pods have no growth limit. Each serves one Run at a time, and must start as soon as a plain Pod would. */
function planLarger(pool: ObservedSharedPods, group: Group, allowance: number, time: ReconcileTimer): GroupPlan {
  const { current } = group.observed;
  const autoscaling = autoscalingOf(pool.runtime.spec);
  const policy = { maxReplicas: 0, idleTimeoutMs: 0, ...autoscaling, minReplicas: 0, spareSlots: 0 };
  const plan = autoscale(
    { ...gatherScaling(pool, group, policy), old: [], sharing: gatherSharing(pool, group, allowance) },
    time,
  );
  if (plan.replicas > 0 || replicasIn(group) > 0 || group.split?.cordoned.length)
    return { ...group, ...plan, changes: withMaintenance(plan, [], group.split, time) };

  const changes: PoolChange[] = current
    ? [{ kind: "remove", set: current.set, reason: "no Pod of its size is needed" }]
    : [];
  return { ...group, ...plan, changes };
}

function gatherScaling(pool: ObservedSharedPods, { size, observed }: Group, policy: Autoscaling): ObservedScaling {
  const { spec } = pool.runtime;
  return {
    ...observed,
    ...(pool.demand.get(size) ?? { waiting: [], isBinding: false }),
    policy,
    capacity: capacityOfSize(size, sizingOf(spec)),
    keepsFailedJobs: pool.keepsFailedJobs || hasSizes(spec),
    idleSince: pool.idleSince.get(size) ?? new Map(),
  };
}

function gatherSharing({ runtime, contenders, nodeOf }: ObservedSharedPods, group: Group, allowance: number): Sharing {
  const { namespace = "", name } = runtime.metadata;
  const holder = { namespace, runtime: name, size: group.size, pod: footprintOf(group.template.spec) };
  // The files of a failed job can be lost with their Pod, so they make way only if no new node is coming.
  const urgent = contenders.filter(({ mayGetNode }) => !mayGetNode);
  return {
    allowance,
    isInTheWay: ({ pod, hasFailedJob }) =>
      (hasFailedJob ? urgent : contenders).some((contender) => isInTheWayOf(contender, holder, nodeOf(pod))),
    sparesFailedJobs: !urgent.some((contender) => mustGiveWayTo(contender, holder)),
    givesWay: contenders.some((contender) => mustGiveWayTo(contender, holder)),
    isReplicaWanted: contenders.some((contender) => wantsReplicaOf(contender, holder)),
  };
}

const dayMs = 86_400_000;
const sweepMs = 300_000;

/** Only a Pod can delete the Runtime's expired artifacts, so a pool has one for some minutes of each day. */
function isSweepDue({ metadata, spec }: Runtime, { now, wakeAt }: ReconcileTimer): boolean {
  if (spec.artifactStore === undefined || autoscalingOf(spec)?.minReplicas !== 0) return false;

  const ageMs = Math.max(0, now - (parseTime(metadata.creationTimestamp) ?? 0));
  const dayStart = now - (ageMs % dayMs);
  wakeAt(dayStart + sweepMs);
  wakeAt(dayStart + dayMs);
  return ageMs >= dayMs && now < dayStart + sweepMs;
}

/** Adjusts the plan for cordoned Pods. If nothing changes, adds a quota retry or the replacement of stuck Pods. */
function withMaintenance(
  sizing: Plan,
  rollout: readonly PoolChange[],
  split: Split | undefined,
  time: ReconcileTimer,
): readonly PoolChange[] {
  const changes = [...(split ? withCordoned(sizing, split, time) : sizing).changes, ...rollout];
  if (changes.length > 0) return changes;

  const retries = observeQuota(split?.actual.set, time).changes;
  return retries.length > 0 ? retries : observeStuckPods(split?.actual, time).changes;
}
