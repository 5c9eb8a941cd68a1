import type { Run } from "#api/kinds/run.ts";
import { amountsOf } from "#api/kubernetes/quantity.ts";
import { annotations } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes } from "#api/resources.ts";
import { isTerminal, requestsOf } from "#api/runs/spec.ts";
import { capacityOf } from "#api/runtimes/spec.ts";
import { type Pod, pods, type ReplicaSet, replicaSets } from "#kube/builtin.ts";
import { resourceOf, type SimulatedCluster } from "../cluster.ts";
import type { Report, Rule } from "./rule.ts";

/** Returns the names of the unfinished Runs and the Bound workspaces on a Pod. */
export function workOn(cluster: SimulatedCluster, { metadata: { uid } }: Pod): string[] {
  return [
    ...cluster.objects(runs).filter(({ status }) => status?.assignedPodUID === uid && !isTerminal(status.phase)),
    ...cluster
      .objects(persistentWorkspaces)
      .filter(({ status }) => status?.boundPodUID === uid && status.phase === "Bound"),
  ].map(({ metadata }) => metadata.name);
}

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
export function autoscalingRules(cluster: SimulatedCluster, report: Report): Rule {
  function check(set: ReplicaSet, before: number): void {
    const { replicas = 1, template } = set.spec;
    const owner = set.metadata.ownerReferences?.[0];
    const runtime = cluster.objects(runtimes).find(({ metadata }) => metadata.uid === owner?.uid);
    if (runtime?.spec.autoscaling === undefined) return;
    const subject = `ReplicaSet ${set.metadata.name}`;
    if (replicas > runtime.spec.autoscaling.maxReplicas) {
      report("a pool never grows beyond its maximum", subject, `${replicas} replicas`);
    }
    const total = cluster
      .objects(replicaSets)
      .filter((other) => other.metadata.ownerReferences?.[0]?.uid === owner?.uid && imageOf(other) === imageOf(set))
      .reduce((sum, { spec }) => sum + (spec.replicas ?? 1), 0);
    const { maxResources, maxReplicas, minReplicas = runtime.spec.replicas ?? 1 } = runtime.spec.autoscaling;
    if (maxResources && replicas > before && total > Math.max(maxReplicas, minReplicas + 1))
      report("a pool never grows beyond its maximum", subject, `${total} replicas of all sizes`);
    // A rollout removes the Pods of an earlier template after the drain timeout, even if they have work.
    const isCurrent =
      template.spec.containers[0]?.image === runtime.spec.template.spec.containers[0]?.image &&
      JSON.parse(template.metadata?.annotations?.[annotations.capacity] ?? "{}").runs ===
        capacityOf(runtime.spec)?.runs;
    if (!isCurrent || replicas >= before) return;
    const livePods = cluster
      .objects(pods)
      .filter(({ metadata }) => metadata.ownerReferences?.[0]?.uid === set.metadata.uid && !metadata.deletionTimestamp);
    for (const pod of livePods.filter(({ metadata }) => metadata.annotations?.[annotations.deletionCost])) {
      const work = workOn(cluster, pod);
      if (work.length > 0) report("autoscaling removes only idle Pods", `Pod ${pod.metadata.name}`, work.join());
    }
  }

  return {
    change({ resource, object, previous }) {
      if (resource !== resourceOf(replicaSets)) return;
      check(object as unknown as ReplicaSet, (previous as unknown as ReplicaSet | undefined)?.spec.replicas ?? 0);
    },
  };
}
