/** Reads a pool from the caches, and passes it to each planner. It updates the pool's timers, and writes nothing else. */
import { sweepsWithoutArchive } from "#api/archive/references.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { keyOf } from "#api/meta.ts";
import { drainTimeoutOf, isolatedPodsOf } from "#api/runtimes/spec.ts";
import { isIsolated } from "#controllers/pods.ts";
import type { Pod, PodTemplateSpec, ReplicaSet } from "#kube/builtin.ts";
import type { ReconcileTimer } from "#kube/reconcile-time.ts";
import { hash8 } from "#util/hash.ts";
import { ensureTimers, type HashedTemplate, type PoolContext } from "./context.ts";
import { observeCordons, type PlacedSet, placementOf } from "./cordon.ts";
import { markDiskPressure } from "./disk-pressure.ts";
import { observeEviction } from "./eviction.ts";
import { type ObservedIsolatedPods, observeIsolated } from "./isolated.ts";
import type { Plan } from "./observe.ts";
import { isOrphanOf, observeOrphans } from "./orphans.ts";
import { findPodRequests, type PodRequestWithSpec } from "./pod-requests.ts";
import { podTemplate } from "./pod-template.ts";
import { observeReader, readerHash } from "./reader.ts";
import { delayRefill } from "./refill.ts";
import { markSaving } from "./saved-work.ts";
import { type GroupPlan, planSharedPods } from "./shared-pods.ts";
import type { Demand } from "./usage.ts";

export interface PoolPlan extends HashedTemplate {
  readonly demand: Demand;
  /** The shared Pods of each size, starting with the size of the template. */
  readonly groups: readonly [GroupPlan, ...GroupPlan[]];
  readonly isolated: IsolatedPlan;
  readonly reader: Plan;
  /** The labels and annotations that protect or drain each Pod. */
  readonly marks: Plan;
}

export interface IsolatedPlan extends Plan {
  readonly hash: string;
  readonly observed: ObservedIsolatedPods;
  readonly podRequests: readonly PodRequestWithSpec[];
}

export function planPool(context: PoolContext, runtime: Runtime, time: ReconcileTimer): PoolPlan {
  const base = renderTemplate(context, runtime);
  const demand = context.usage.measureDemand(runtime, time);
  return {
    ...base,
    demand,
    groups: planShared(context, runtime, base, demand, time),
    isolated: planIsolated(context, runtime, base, time),
    reader: observeReader(runtime, setsOf(context, runtime).find(isReader), time),
    marks: planMarks(context, runtime, time),
  };
}

/** Plans the ReplicaSets that an earlier Runtime of the same name has left. */
export function planOrphans(context: PoolContext, runtime: Runtime): Plan {
  const sets = context.informers.replicaSets.byIndex("runtime", keyOf(runtime));
  const orphans = sets.filter((set) => isOrphanOf(runtime, set)).map((set) => withPods(context, set));
  return observeOrphans(runtime, orphans);
}

function renderTemplate({ state, settings }: PoolContext, runtime: Runtime): HashedTemplate {
  const known = state.templates.get(runtime);
  // An operator can turn off the archive while the controller runs.
  if (known !== undefined && sweepsWithoutArchive(known.template) === !settings.hasArchive) return known;

  const template = podTemplate(runtime, settings);
  const rendered = { template, hash: hash8(template) };
  state.templates.set(runtime, rendered);
  return rendered;
}

function planShared(
  context: PoolContext,
  runtime: Runtime,
  base: HashedTemplate,
  demand: Demand,
  time: ReconcileTimer,
): PoolPlan["groups"] {
  const timers = ensureTimers(context, runtime);
  const sets = setsOf(context, runtime).filter((set) => !isReader(set) && !isIsolated(set));
  const observed = {
    runtime,
    ...base,
    sets: sets.map((set) => withPods(context, set)),
    demand: demand.bySize,
    contenders: [...context.state.contenders.values()].flat(),
    keepsFailedJobs: context.settings.keepsPodsForFailedJobs === true,
    nodeOf: (pod: Pod) => nodeOf(context, pod),
    activityOf: context.settings.activityOf,
    queue: timers.queue,
    idleSince: timers.unneededSince,
  };

  const groups = planSharedPods(observed, time);

  const [main] = groups;
  timers.queue = main.hasQueue ? main.queue : undefined;
  timers.unneededSince = new Map(groups.map(({ size, idleSince }) => [size, new Map(idleSince)]));
  return groups;
}

function planIsolated(
  context: PoolContext,
  runtime: Runtime,
  base: HashedTemplate,
  time: ReconcileTimer,
): IsolatedPlan {
  const { informers, settings, state } = context;
  const { warm, max } = isolatedPodsOf(runtime.spec);
  const hash = isolatedHashOf(runtime, base.hash);
  const isCurrent = (set: ReplicaSet) => set.metadata.labels?.[labels.templateHash]?.startsWith(hash) ?? false;
  const waitingRuns = informers.runs.byIndex("awaitsPod", keyOf(runtime)).length;
  const podRequests = findPodRequests(informers, runtime, settings.cluster !== undefined);
  const observed: ObservedIsolatedPods = {
    wanted: warm + waitingRuns,
    max,
    wasUsed: (pod) => state.usedPods.has(keyOf(pod)),
    podRequests,
    sets: setsOf(context, runtime)
      .filter(isIsolated)
      .map((set) => ({ ...withPods(context, set), isCurrent: isCurrent(set) })),
  };

  const plan = observeIsolated(observed, time);
  if (waitingRuns > 0) return { changes: plan.changes, hash, observed, podRequests };

  const timers = ensureTimers(context, runtime);
  const { changes, refillAt } = delayRefill(plan, timers.refillAt, time);
  timers.refillAt = refillAt;
  return { changes, hash, observed, podRequests };
}

function planMarks(context: PoolContext, runtime: Runtime, time: ReconcileTimer): Plan {
  const timers = ensureTimers(context, runtime);
  const pods = setsOf(context, runtime).flatMap((set) => (isReader(set) ? [] : withPods(context, set).pods));
  const userAnnotations = (runtime.spec.template.metadata as PodTemplateSpec["metadata"])?.annotations ?? {};
  const drainTimeoutMs = drainTimeoutOf(runtime.spec);

  const eviction = observeEviction({ pods, userAnnotations, drainTimeoutMs, idleSince: timers.idleSince }, time);
  timers.idleSince = new Map(eviction.idleSince);

  return {
    changes: [
      ...observeCordons(pods, time.now).changes,
      ...markDiskPressure(pods, (pod) => context.informers.leases.get(keyOf(pod))),
      ...eviction.changes,
      ...markSaving(runtime, pods),
    ],
  };
}

/** Extends the template hash with the options that change only isolated Pods. */
function isolatedHashOf(runtime: Runtime, hash: string): string {
  const options = (["mountHome", "allowSudo"] as const).filter((option) => runtime.spec.isolatedPods?.[option]);
  return options.length > 0 ? hash8([hash, ...options]) : hash;
}

const isReader = (set: ReplicaSet) => set.metadata.labels?.[labels.templateHash] === readerHash;

const nodeOf = ({ nodes }: PoolContext, pod: Pod) => nodes?.get(pod.spec.nodeName ?? "");

function setsOf({ informers }: PoolContext, { metadata }: Runtime): ReplicaSet[] {
  return informers.replicaSets.byIndex("owner", metadata.uid).filter((set) => !set.metadata.deletionTimestamp);
}

function withPods(context: PoolContext, set: ReplicaSet): PlacedSet {
  // Spreading the object would evaluate its getters.
  const withPlacement = (pod: Pod) =>
    Object.assign(context.usage.poolPod(pod), { placement: placementOf(pod, set, nodeOf(context, pod)) });

  return { set, pods: context.informers.pods.byIndex("owner", set.metadata.uid).map(withPlacement) };
}
