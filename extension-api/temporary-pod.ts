/** Requests the Pod of `controllers/runtime-pool/reader.ts`, so that a user needs no permission beyond reading. */
import type { Runtime } from "#api/kinds/runtime.ts";
import { annotations, labels } from "#api/labels.ts";
import { runtimes } from "#api/resources.ts";
import { findCondition } from "#api/status/conditions.ts";
import type { Pod } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import type { Clock } from "#system/ports.ts";
import { parseTime, timestamp } from "#util/time.ts";

/** How long the Pod is requested for, in milliseconds. */
const lifetimeMs = 600_000;
/** A Pod or a pool that is not ready after this many milliseconds may be stuck, for example on a full cluster. */
const startupMs = 60_000;

/** Whether a Pod has been ready for so long that its agent cannot still be starting. */
export function isLongReady({ metadata, status }: Pod, now: number): boolean {
  const ready = findCondition(status?.conditions, "Ready");
  // A terminating Pod is about to be replaced, by a temporary Pod if necessary.
  if (ready?.status !== "True" || metadata.deletionTimestamp !== undefined) return false;
  return now - (parseTime(ready.lastTransitionTime ?? metadata.creationTimestamp ?? undefined) ?? 0) > startupMs;
}

/**
 * Whether an agent should respond soon without a temporary Pod.
 *
 * @param candidates the Pods of any Runtime that could serve the request
 * @param ownPods all Pods of the Runtime
 */
export function isAgentExpected(
  { status }: Runtime,
  { candidates, ownPods }: { readonly candidates: readonly Pod[]; readonly ownPods: readonly Pod[] },
  now: number,
): boolean {
  const isRecent = (time: string | null | undefined) => now - (parseTime(time ?? undefined) ?? 0) < startupMs;
  const isRemaining = (pod: Pod) => pod.metadata.deletionTimestamp === undefined;
  const isReadyOrStarting = (pod: Pod) => {
    const ready = findCondition(pod.status?.conditions, "Ready");
    return ready?.status === "True" || isRecent(ready?.lastTransitionTime ?? pod.metadata.creationTimestamp);
  };

  if (candidates.filter(isRemaining).some(isReadyOrStarting)) return true;

  // Between the deletion of a Pod and the creation of its replacement, only the Runtime shows that one is coming.
  if (ownPods.some(isRemaining) || !status?.desiredReplicas) return false;

  const ready = findCondition(status.conditions, "Ready");
  return ready?.status !== "False" || isRecent(ready.lastTransitionTime);
}

/** An admission policy allows this service to change only this annotation of a Runtime. @throws StatusError */
export async function requestTemporaryPod(
  { client, clock }: { readonly client: Client; readonly clock: Clock },
  { metadata }: Runtime,
): Promise<void> {
  // Clients repeat their requests every second while the Pod starts.
  const requestedUntil = parseTime(metadata.annotations?.[annotations.readUntil]) ?? 0;
  if (requestedUntil > clock.now() + lifetimeMs / 2) return;

  const request = { [annotations.readUntil]: timestamp(clock.now() + lifetimeMs) };
  await client.of(runtimes).patch(metadata, { metadata: { annotations: request } });
}

/** Explains the wait to a user who has waited for too long. */
export const describeWait = ({ metadata: { namespace, name } }: Runtime): string =>
  `waiting for a Pod of Runtime "${name}" to start; if this persists, see kubectl describe pods -n ${namespace} -l ${labels.runtime}=${name}`;
