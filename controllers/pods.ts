import { annotations, labels } from "#api/labels.ts";
import { findCondition } from "#api/status/conditions.ts";
import { type PodSpace, parseSpace } from "#api/workspaces/disk-space.ts";
import type { Pod, ReplicaSet } from "#kube/builtin.ts";
import { disruptionOf } from "#kube/pod-disruption.ts";

/** Pod predicates that several controllers share. */

/**
 * Kubernetes sets deletionTimestamp to the end of the grace period. A Pod that still exists this long afterwards is
 * considered lost.
 */
export const lostAfterDeletionMs = 30_000;

/** Whether the Pod's agent accepts work. A Pod that is not ready may still be executing Runs. */
export const isReady = (pod: Pod): boolean => findCondition(pod.status?.conditions, "Ready")?.status === "True";

/** Whether the Pod is in a terminal phase. Such a Pod has no processes and counts as deleted. */
export const hasPodEnded = (pod: Pod): boolean => pod.status?.phase === "Failed" || pod.status?.phase === "Succeeded";

export const hasNode = (pod: Pod): boolean => pod.spec.nodeName !== undefined;

/** Whether the Pod has stopped accepting work because it is going to be replaced. */
export const isDraining = (pod: Pod): boolean => pod.metadata.annotations?.[annotations.draining] !== undefined;

/** Whether the Pod's disk is too full for new work. */
export const hasDiskPressure = (pod: Pod): boolean =>
  pod.metadata.annotations?.[annotations.diskPressure] !== undefined;

/** Returns undefined if the Pod has not reported a limit on its disk space. */
export const spaceOf = (pod: Pod): PodSpace | undefined =>
  parseSpace(pod.metadata.annotations?.[annotations.diskSpace]);

/** Returns when the Pod's node was cordoned (RFC 3339), or undefined if the Pod is not marked as cordoned. */
export function cordonTimeOf({ metadata: { annotations: marks = {} } }: Pod): string | undefined {
  return marks[annotations.cordoned] === undefined ? marks[annotations.cordonedAt] : marks[annotations.draining];
}

/** Whether the object is an isolated Pod or its ReplicaSet. */
export const isIsolated = ({ metadata }: Pick<Pod, "metadata">): boolean =>
  metadata.labels?.[labels.isolation] !== undefined;

/** Returns the UID of the workspace for which the ReplicaSet of an isolated Pod is reserved. */
export const reservationOf = (set: ReplicaSet | undefined): string | undefined =>
  set?.metadata.annotations?.[annotations.reservedFor];

/** Whether the Pod was or is being removed because its node was lost. */
export const isTainted = (pod: Pod): boolean => disruptionOf(pod) === "DeletionByTaintManager";

/**
 * Explains why a Pod has ended. The condition keeps the cause of an eviction even if the kubelet loses its own message.
 */
export const describeEnd = ({ status }: Pod): string =>
  status?.message ??
  findCondition(status?.conditions, "DisruptionTarget")?.message ??
  status?.reason ??
  `phase ${status?.phase}`;
