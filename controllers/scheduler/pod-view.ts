import { describeStore } from "#api/artifacts/store-location.ts";
import type { Amounts } from "#api/kubernetes/quantity.ts";
import { group, labels } from "#api/labels.ts";
import { isDeleting, objectKey } from "#api/meta.ts";
import { referenceKey } from "#api/runs/references.ts";
import { agentVersionOf } from "#api/runtimes/agent-version.ts";
import { capacityOfPod } from "#api/runtimes/pod-capacity.ts";
import { isReservedVolume, podContainers, podVolumes } from "#api/runtimes/pod-layout.ts";
import { identityOfPod, offeredIdentityKeys } from "#api/runtimes/program-identity.ts";
import { type Size, sizeOfPod, templateSize } from "#api/runtimes/sizes.ts";
import type { PodSpace } from "#api/workspaces/disk-space.ts";
import {
  hasDiskPressure,
  hasPodEnded,
  isDraining,
  isIsolated,
  isReady,
  reservationOf,
  spaceOf,
} from "#controllers/pods.ts";
import type { Pod, PodTemplateSpec, ReplicaSet } from "#kube/builtin.ts";
import { storeOfPod } from "#stores/descriptors.ts";
import type { PodFeatures } from "./up-to-date.ts";

/**
 * Whether a Pod accepts Runs:
 * - `available`: yes
 * - `draining`: only Runs of workspaces that are bound to it
 * - `notReady`: not now, because its agent or executor is starting or unhealthy
 * - `deleting`, `ended`: never again
 * - `foreign`: it does not belong to the Runtime, despite its label
 */
export type Availability = "available" | "draining" | "notReady" | "deleting" | "ended" | "foreign";

/** The properties of a Runtime Pod that scheduling needs. */
export interface PodView extends PodFeatures {
  /** `namespace/uid`, so that a later Pod with the same name has a different key. */
  readonly key: string;
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** `namespace/runtime`, according to the Pod's label. */
  readonly pool: string;
  /** Absent until Kubernetes has scheduled the Pod. */
  readonly node?: string;
  readonly availability: Availability;
  readonly capacity: Amounts;
  /** Set if the Pod is larger than its Runtime's template. */
  readonly size?: Size;
  /** The Pod serves exactly one Run with `isolation: Pod`, or one workspace. */
  readonly isolated?: true;
  /** The isolated Pod is reserved for a workspace. */
  readonly reserved?: true;
  /** The Pod's disk is nearly full. */
  readonly diskPressure?: true;
  readonly space?: PodSpace;
}

/**
 * Builds the scheduler's view of a Pod.
 * @param replicaSet looks up a ReplicaSet by name in the Pod's namespace
 * @param runtimeUID the UID of the Runtime that the Pod's label names, if it exists
 */
export function viewPod(
  pod: Pod,
  replicaSet: (name: string) => ReplicaSet | undefined,
  runtimeUID: string | undefined,
): PodView {
  const { namespace = "", name, uid } = pod.metadata;
  const space = spaceOf(pod);
  const size = sizeOfPod(pod);
  return {
    key: objectKey(namespace, uid),
    namespace,
    name,
    uid,
    pool: objectKey(namespace, pod.metadata.labels?.[labels.runtime] ?? ""),
    ...(pod.spec.nodeName !== undefined && { node: pod.spec.nodeName }),
    availability: availabilityOf(pod, replicaSet, runtimeUID),
    capacity: capacityOfPod(pod),
    ...(size !== templateSize && { size }),
    ...(isIsolated(pod) && { isolated: true }),
    ...(isIsolated(pod) && reservationOf(setOf(pod, replicaSet)) !== undefined && { reserved: true }),
    ...(hasDiskPressure(pod) && { diskPressure: true }),
    ...(space && { space }),
    ...featuresOfPod(pod),
  };
}

export function featuresOfPod(pod: PodTemplateSpec): PodFeatures {
  return {
    ...(pod.metadata?.labels?.[labels.confinement] === "Required" && { requiresConfinement: true }),
    serviceAccountName: identityOfPod(pod)?.serviceAccountName,
    references: referencesOfPod(pod),
    store: describeStore(storeOfPod(pod)),
    agentVersion: agentVersionOf(pod),
  };
}

export function referencesOfPod({ spec }: Pick<Pod, "spec">): string[] {
  const mounted = (spec.volumes ?? []).flatMap(({ name, secret, configMap }) => {
    if (!isReservedVolume(name) || name === podVolumes.storeCredentials) return [];
    if (secret?.secretName !== undefined) return [referenceKey({ kind: "Secret", name: secret.secretName })];
    return configMap?.name === undefined ? [] : [referenceKey({ kind: "ConfigMap", name: configMap.name })];
  });
  return [...mounted, ...offeredIdentityKeys(identityOfPod({ spec }))];
}

function availabilityOf(
  pod: Pod,
  replicaSet: (name: string) => ReplicaSet | undefined,
  runtimeUID: string | undefined,
): Availability {
  if (hasPodEnded(pod)) return "ended";
  if (isDeleting(pod)) return "deleting";
  if (runtimeUID === undefined || !isOwned(pod, replicaSet, runtimeUID)) return "foreign";
  if (!((pod.status?.phase === "Running" && isReady(pod)) || isReadyEarly(pod))) return "notReady";
  return isDraining(pod) ? "draining" : "available";
}

/**
 * Whether a new Pod works although the kubelet has not yet reported its `runtime` container, which takes up to a
 * second. The agent is ready only when the executor in that container responds. This is enough unless the template
 * defines other readiness checks.
 */
export function isReadyEarly(pod: Pod): boolean {
  const { spec, status } = pod;
  const [runtime, ...others] = spec.containers;
  if (status?.phase !== "Pending" || runtime === undefined || others.length > 0 || isIsolated(pod)) return false;

  const { postStart } = (runtime.lifecycle ?? {}) as { readonly postStart?: unknown };
  if (runtime.readinessProbe || runtime.startupProbe || postStart || spec.readinessGates) return false;

  const initial = status.initContainerStatuses ?? [];
  return initial.at(-1)?.name === podContainers.agent && initial.every(({ ready }) => ready);
}

function setOf(pod: Pod, replicaSet: (name: string) => ReplicaSet | undefined): ReplicaSet | undefined {
  const owner = pod.metadata.ownerReferences?.find(
    (reference) => reference.controller === true && reference.kind === "ReplicaSet",
  );
  const set = owner === undefined ? undefined : replicaSet(owner.name);
  return set?.metadata.uid === owner?.uid ? set : undefined;
}

/** Verifies the chain of owners by UID, because anyone who can create Pods can set a label. */
function isOwned(pod: Pod, replicaSet: (name: string) => ReplicaSet | undefined, runtimeUID: string): boolean {
  return (
    setOf(pod, replicaSet)?.metadata.ownerReferences?.some(
      (reference) =>
        reference.controller === true &&
        reference.kind === "Runtime" &&
        reference.uid === runtimeUID &&
        reference.apiVersion.startsWith(`${group}/`),
    ) ?? false
  );
}
