import { annotations } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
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
