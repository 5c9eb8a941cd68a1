/**
 * Finds generated objects that have lost their owners, through a restore from a backup or
 * `kubectl delete --cascade=orphan`.
 */
import type { Runtime } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { podContainers } from "#api/runtimes/pod-layout.ts";
import type { Pod, ReplicaSet } from "#kube/builtin.ts";
import { isIdle, type ObservedState, type Plan } from "./observe.ts";

/** Whether the controller generated the object for a Runtime with this name, and the object now has no owner. */
export const isOrphanOf = (runtime: Runtime, { metadata }: KubeObject): boolean =>
  (metadata.ownerReferences ?? []).length === 0 &&
  metadata.labels?.[labels.managedBy] === "kruntimes" &&
  metadata.labels[labels.runtime] === runtime.metadata.name;

/**
 * Removes the orphaned ReplicaSets of earlier Runtimes with the same name, after their work has finished. They are
 * never adopted, because anyone who can create a ReplicaSet can set its labels, and its Pods would then get Runs.
 */
export function observeOrphans(runtime: Runtime, orphans: ObservedState["old"]): Plan {
  const removable = orphans.filter(
    ({ set, pods }) =>
      set.metadata.deletionTimestamp === undefined &&
      isOfEarlierRuntime(runtime, set) &&
      // The ReplicaSet must first adopt its restored Pods. Otherwise, they would outlive it.
      set.status?.observedGeneration !== undefined &&
      (set.status.replicas ?? 0) <= pods.length &&
      pods.every((poolPod) => isIdle(poolPod) && !mayBeRestoringVolumes(poolPod.pod)),
  );
  const reason = "it belongs to an earlier Runtime with this name, and its Pods are idle";
  return { changes: removable.map(({ set }) => ({ kind: "remove", set, reason })) };
}

/**
 * While a Runtime is deleted with `--cascade=orphan`, the cache can show its ReplicaSet as an orphan before it shows
 * the deletion.
 */
function isOfEarlierRuntime({ metadata }: Runtime, set: ReplicaSet): boolean {
  const { initContainers = [], containers } = set.spec.template.spec;
  const agent = [...initContainers, ...containers].find(({ name }) => name === podContainers.agent);
  const flag = agent?.args?.find((arg) => arg.startsWith("--runtime-uid="));
  return flag !== undefined && flag !== `--runtime-uid=${metadata.uid}`;
}

/** Velero's file system backup restores a volume through its Pod, which waits in the init container `restore-wait`. */
function mayBeRestoringVolumes({ metadata, status }: Pod): boolean {
  if (metadata.labels?.["velero.io/restore-name"] === undefined || status?.phase !== "Pending") return false;
  return status.initContainerStatuses?.some(({ name, state }) => name === "restore-wait" && !state?.terminated) ?? true;
}
