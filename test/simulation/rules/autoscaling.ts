import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { amountsOf } from "#api/kubernetes/quantity.ts";
import { annotations, labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { persistentWorkspaces, runs, runtimes } from "#api/resources.ts";
import { isTerminal, requestsOf } from "#api/runs/spec.ts";
import { capacityOf } from "#api/runtimes/spec.ts";
import { type Pod, pods, type ReplicaSet, replicaSets } from "#kube/builtin.ts";
import { resourceOf, type SimulatedCluster } from "../cluster.ts";
import type { Nodes } from "../nodes.ts";
import type { Report, Rule } from "./rule.ts";

const runsOn = (cluster: SimulatedCluster, { metadata: { uid } }: Pod): Run[] =>
  cluster.objects(runs).filter(({ status }) => status?.assignedPodUID === uid && !isTerminal(status.phase));

/** Returns the Bound workspaces whose only copy is on a Pod. */
const unsavedWorkspacesOn = (cluster: SimulatedCluster, { metadata: { uid } }: Pod): PersistentWorkspace[] =>
  cluster
    .objects(persistentWorkspaces)
    .filter(({ status }) => status?.boundPodUID === uid && status.phase === "Bound" && !status.save?.archive);

/** A job's workspace gets its TTL when the job no longer needs it, and loses the TTL if a Retry continues in it. */
const isOfFinishedJob = ({ metadata, spec }: PersistentWorkspace): boolean =>
  metadata.labels?.[labels.job] !== undefined && spec.ttlSecondsAfterUnused !== undefined;

/** Returns the Runs and the workspaces that keep a Pod. A finished job keeps no Pod. */
export const workOn = (cluster: SimulatedCluster, pod: Pod): KubeObject[] => [
  ...runsOn(cluster, pod),
  ...unsavedWorkspacesOn(cluster, pod).filter((workspace) => !isOfFinishedJob(workspace)),
];

const isMarkedAsCordoned = ({ metadata }: Pod): boolean => metadata.annotations?.[annotations.cordoned] !== undefined;

const isIn = ({ metadata }: ReplicaSet, pod: Pod): boolean => pod.metadata.ownerReferences?.[0]?.uid === metadata.uid;

const imageOf = ({ spec }: ReplicaSet) => spec.template.spec.containers[0]?.image;

/** Checks that a Pod which has a `cpu` capacity requests from Kubernetes at least what its Runs request. */
export function reservationRule(cluster: SimulatedCluster, report: Report): Rule {
  return {
    change({ resource, object }) {
      const { status } = object as unknown as Run;
      const pod = resource === resourceOf(runs) ? cluster.object(pods, status?.assignedPod ?? "") : undefined;
      if (!pod?.metadata.annotations?.[annotations.capacity]?.includes("cpu")) return;

      const active = cluster
        .objects(runs)
        .filter((run) => run.status?.assignedPodUID === pod.metadata.uid && run.status.phase === "Running");
      const reserved = amountsOf(pod.spec.containers[0]?.resources?.requests ?? {}) ?? {};
      for (const name of ["cpu", "memory"]) {
        const requested = active.reduce((sum, { spec }) => sum + (requestsOf(spec)?.[name] ?? 0), 0);
        if (requested > (reserved[name] ?? 0))
          report("requests are reserved in Kubernetes", `Pod ${pod.metadata.name}`, `${requested} of ${name}`);
      }
    },
  };
}

/** Checks each change to the size of the current ReplicaSet of a Runtime that has autoscaling. */
export function autoscalingRules(cluster: SimulatedCluster, report: Report, nodes?: Nodes): Rule {
  /** The last version of every Pod, by UID. */
  const knownPods = new Map<string, Pod>();

  /** A delayed controller can act on an earlier cordon. */
  const seemsCordoned = (pod: Pod) =>
    cluster.faults.hasDisturbedControlPlane ? nodes?.wasCordoned(pod) : nodes?.isCordoned(pod);

  /** Counts the Pods that get a replacement beyond the maximum. */
  function cordonedPodsOf(set: ReplicaSet): number {
    const known = cluster.faults.hasDisturbedControlPlane ? [...knownPods.values()] : cluster.objects(pods);
    const cordoned = known.filter(seemsCordoned);
    const marked = cluster.objects(pods).filter(isMarkedAsCordoned);
    return new Set([...cordoned, ...marked].filter((pod) => isIn(set, pod)).map(({ metadata }) => metadata.uid)).size;
  }

  /** A pool can stay above its maximum after a cordon, until the work on the extra Pods has ended. */
  function checkGrowth(set: ReplicaSet, { metadata, spec }: Runtime): void {
    const { maxResources, maxReplicas = 0, minReplicas = spec.replicas ?? 1 } = spec.autoscaling ?? {};
    const subject = `ReplicaSet ${set.metadata.name}`;
    const replicasOf = (each: ReplicaSet) => (each.spec.replicas ?? 1) - cordonedPodsOf(each);
    if (replicasOf(set) > maxReplicas)
      report("a pool never grows beyond its maximum", subject, `${replicasOf(set)} replicas that are not cordoned`);

    const total = cluster
      .objects(replicaSets)
      .filter((other) => other.metadata.ownerReferences?.[0]?.uid === metadata.uid && imageOf(other) === imageOf(set))
      .reduce((sum, other) => sum + replicasOf(other), 0);
    if (maxResources && total > Math.max(maxReplicas, minReplicas + 1))
      report("a pool never grows beyond its maximum", subject, `${total} replicas of all sizes`);
  }

  function checkShrinking(set: ReplicaSet, { spec }: Runtime): void {
    // A rollout removes the Pods of an earlier template after the drain timeout, even if they have work.
    const capacity = JSON.parse(set.spec.template.metadata?.annotations?.[annotations.capacity] ?? "{}");
    if (imageOf(set) !== spec.template.spec.containers[0]?.image || capacity.runs !== capacityOf(spec)?.runs) return;

    const leaving = cluster
      .objects(pods)
      .filter((pod) => isIn(set, pod) && !pod.metadata.deletionTimestamp)
      .filter(({ metadata }) => metadata.annotations?.[annotations.deletionCost]);
    for (const pod of leaving) {
      // Except on a cordoned node, the workspaces of finished jobs are released before their Pod is removed.
      const isOnCordonedNode = isMarkedAsCordoned(pod) || seemsCordoned(pod);
      const work = isOnCordonedNode
        ? workOn(cluster, pod)
        : [...runsOn(cluster, pod), ...unsavedWorkspacesOn(cluster, pod)];
      const names = work.map(({ metadata }) => metadata.name).join();
      if (work.length > 0) report("autoscaling removes only idle Pods", `Pod ${pod.metadata.name}`, names);
    }
  }

  return {
    change({ resource, object, previous }) {
      if (nodes && resource === resourceOf(pods)) knownPods.set(object.metadata.uid, object as unknown as Pod);
      if (resource !== resourceOf(replicaSets)) return;

      const set = object as unknown as ReplicaSet;
      const owner = set.metadata.ownerReferences?.[0];
      const runtime = cluster.objects(runtimes).find(({ metadata }) => metadata.uid === owner?.uid);
      if (runtime?.spec.autoscaling === undefined) return;

      const growth = (set.spec.replicas ?? 1) - ((previous as unknown as ReplicaSet | undefined)?.spec.replicas ?? 0);
      if (growth > 0) checkGrowth(set, runtime);
      if (growth < 0) checkShrinking(set, runtime);
    },
  };
}
