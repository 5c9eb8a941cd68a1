/** Looks up the Pods of a Runtime's pool in the caches. */
import type { Runtime } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { isDeleting, objectKey } from "#api/meta.ts";
import { isAgentTooOld } from "#api/runtimes/agent-version.ts";
import { podProblemOf } from "#api/runtimes/pod-problem.ts";
import type { Informers } from "#controllers/informers.ts";
import { hasPodEnded, isDraining, isIsolated, isReady } from "#controllers/pods.ts";
import { featuresOfPod } from "#controllers/scheduler/pod-view.ts";
import { desiredFeatures, isUpToDate } from "#controllers/scheduler/up-to-date.ts";
import type { Pod, ReplicaSet } from "#kube/builtin.ts";

/** Returns the shared Pods of a Runtime that accept new workspaces. */
export const candidatePods = (runtimeKey: string, informers: Informers): Pod[] =>
  informers.pods.byIndex("runtime", runtimeKey).filter((pod) => isCandidate(pod) && isOfPool(pod, informers));

export const isCandidate = (pod: Pod): boolean =>
  isReady(pod) && !isDeleting(pod) && !hasPodEnded(pod) && !isDraining(pod) && !isIsolated(pod) && !isAgentTooOld(pod);

/** A label alone does not make a Pod part of a pool. The Pod must belong to one of the Runtime's ReplicaSets. */
export function isOfPool(pod: Pod, informers: Informers): boolean {
  const runtime = informers.runtimes.get(labelledRuntimeKey(pod) ?? "");
  const owners = replicaSetOf(pod, informers)?.metadata.ownerReferences ?? [];
  return owners.some(({ uid }) => uid === runtime?.metadata.uid);
}

/** Reads the ReplicaSet's template, because the cached Pods have no agent container or volumes. */
export function isPodUpToDate(pod: Pod, informers: Informers): boolean {
  const set = replicaSetOf(pod, informers);
  const runtime = informers.runtimes.get(labelledRuntimeKey(pod) ?? "");
  if (set === undefined || runtime === undefined) return false;

  return isUpToDate(featuresOfPod(set.spec.template), desiredFeatures(runtime.spec));
}

export function replicaSetOf(pod: Pod, informers: Informers): ReplicaSet | undefined {
  const owner = pod.metadata.ownerReferences?.find(({ controller, kind }) => controller && kind === "ReplicaSet");
  const set = informers.replicaSets.get(objectKey(pod.metadata.namespace, owner?.name));
  return set?.metadata.uid === owner?.uid ? set : undefined;
}

export function labelledRuntimeKey({ metadata }: Pod | ReplicaSet): string | undefined {
  const name = metadata.labels?.[labels.runtime];
  return name === undefined ? undefined : objectKey(metadata.namespace, name);
}

export const podProblemIn = (runtime: Runtime | undefined): string | undefined =>
  runtime && podProblemOf(runtime)?.message;
