/**
 * Decides which Pods make way for work that is waiting for a node, a quota or a replica. A warm Pod must not keep work
 * waiting that would have started if the Pod had ended with its last Run.
 */
import { approximateAmount } from "#api/kubernetes/quantity.ts";
import type { Size } from "#api/runtimes/sizes.ts";
import type { Node, PodSpec } from "#kube/builtin.ts";
import { jsonEqual } from "#util/json.ts";

/** A Pod that a pool needs and cannot get. */
export interface Contender {
  readonly namespace: string;
  readonly runtime: string;
  /** Undefined for an isolated Pod. */
  readonly size: Size | undefined;
  readonly lacks: "node" | "quota" | "replica";
  readonly pod: Footprint;
  /** Whether the pool has no Pod of this size, so that none of the work progresses. */
  readonly isStarving: boolean;
  /** Whether it has lacked a node so briefly that a node autoscaler may still add one. */
  readonly mayGetNode?: boolean;
}

/** What a Pod takes from a node and from a quota, and where it can run. */
export interface Footprint {
  readonly requests: Readonly<Record<string, number>>;
  readonly limits: Readonly<Record<string, number>>;
  readonly placement: Pick<PodSpec, "nodeSelector" | "affinity" | "tolerations">;
  /** The other settings that limit where the Pod can run. */
  readonly constraints: unknown;
}

export function footprintOf(spec: PodSpec): Footprint {
  const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === "Always");
  const requests: Record<string, number> = {};
  const limits: Record<string, number> = {};
  for (const { resources } of [...sidecars, ...spec.containers]) {
    add(requests, { ...resources?.limits, ...resources?.requests });
    add(limits, resources?.limits ?? {});
  }

  const claims = (spec.volumes ?? []).flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []);
  const {
    nodeSelector = {},
    affinity = {},
    tolerations = [],
    topologySpreadConstraints = [],
    runtimeClassName = "",
  } = spec;
  return {
    requests,
    limits,
    placement: { nodeSelector, affinity, tolerations },
    constraints: [topologySpreadConstraints, runtimeClassName, claims],
  };
}

function add(sums: Record<string, number>, quantities: Readonly<Record<string, string | number>>): void {
  for (const [name, quantity] of Object.entries(quantities))
    sums[name] = (sums[name] ?? 0) + approximateAmount(quantity);
}

const isAtMost = (amounts: Footprint["requests"], bounds: Footprint["requests"]): boolean =>
  Object.entries(amounts).every(([name, amount]) => amount <= (bounds[name] ?? 0));

/** Whether removing the other Pod is certain to leave enough capacity for the Pod. */
export const fitsInPlaceOf = (pod: Footprint, other: Footprint): boolean =>
  isAtMost(pod.requests, other.requests) &&
  isAtMost(pod.limits, other.limits) &&
  jsonEqual([pod.placement, pod.constraints], [other.placement, other.constraints]);

export type Holder = Pick<Contender, "namespace" | "runtime" | "size" | "pod">;

/** Whether the holder's Pods use what the contender lacks. */
function competes(contender: Contender, holder: Holder): boolean {
  const isSameNamespace = contender.namespace === holder.namespace;
  const isSameRuntime = isSameNamespace && contender.runtime === holder.runtime;
  if (isSameRuntime && contender.size === holder.size) return false;

  if (contender.lacks === "replica") return isSameRuntime;
  return contender.lacks === "node" || isSameNamespace;
}

/** Whether removing an idle Pod from the node can help the contender. A Pod that no node can hold displaces nothing. */
export function isInTheWayOf(contender: Contender, holder: Holder, node: Node | undefined): boolean {
  if (!competes(contender, holder)) return false;
  if (contender.lacks !== "node" || node?.status?.allocatable === undefined) return true;

  const allocatable: Record<string, number> = {};
  add(allocatable, node.status.allocatable);
  return isAtMost(contender.pod.requests, allocatable) && mayRunOn(node, contender.pod, holder.pod);
}

/** Node affinity is not evaluated. The node satisfies it for certain only if a Pod on the node has the same rules. */
function mayRunOn({ metadata, spec }: Node, { placement }: Footprint, neighbor: Footprint): boolean {
  const { nodeSelector = {}, tolerations = [] } = placement;
  const requiredOf = ({ affinity }: Footprint["placement"]) =>
    affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  const taints = (spec?.taints ?? []).filter(({ effect }) => effect !== "PreferNoSchedule");

  return (
    Object.entries(nodeSelector).every(([key, value]) => metadata.labels?.[key] === value) &&
    taints.every((taint) => tolerations.some(({ key }) => !key || key === taint.key)) &&
    (requiredOf(placement) === undefined || jsonEqual(requiredOf(placement), requiredOf(neighbor.placement)))
  );
}

export const wantsReplicaOf = (contender: Contender, holder: Holder): boolean =>
  contender.lacks === "replica" && competes(contender, holder);

/**
 * Whether the holder must give up a busy Pod. A long queue would otherwise keep all of its Pods, and the contender
 * would wait for the whole queue.
 */
export const mustGiveWayTo = (contender: Contender, holder: Holder): boolean =>
  contender.isStarving &&
  competes(contender, holder) &&
  (contender.lacks === "replica" || fitsInPlaceOf(contender.pod, holder.pod));
