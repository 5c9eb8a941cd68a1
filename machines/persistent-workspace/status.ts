/**
 * The status updates of a PersistentWorkspace's transitions, as pure functions from the old fields to the new fields.
 */

import type { PersistentWorkspaceStatus } from "#api/kinds/persistent-workspace.ts";
import { type ConditionState, findCondition } from "#api/status/conditions.ts";
import type { Reason } from "#api/status/reasons.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { withCondition } from "../lib/conditions.ts";
import { clip } from "../lib/text.ts";
import { mostUrgent, type PodProblem } from "./pod-problems.ts";

export { conditionChanged } from "../lib/conditions.ts";

/** A workspace's status without its phase. */
export type WorkspaceFields = Omit<PersistentWorkspaceStatus, "phase">;

export type UnboundReason = Extract<
  Reason,
  "NoReadyRuntimePods" | "RuntimeNotFound" | "WaitingForFirstRun" | "InsufficientCapacity"
>;
export type LoseReason = Extract<
  Reason,
  "BoundPodDeleted" | "BoundPodReplaced" | "BoundPodDeleting" | "BoundPodFailed"
>;
type ReleaseReason = Extract<Reason, "TTLExpired" | "WorkspaceEvicted" | "DeletionRequested">;
export type UnreadyReason = Extract<Reason, "PodNotReady" | "ServiceCrashing">;
export type Readiness =
  | { readonly ready: true }
  | { readonly ready: false; readonly reason: UnreadyReason; readonly message: string };

interface Cause<R extends Reason> {
  readonly reason: R;
  readonly message: string;
  readonly now: number;
}

/** Returns the condition for a workspace that has no Pod to bind to. */
export function unbound({ reason, message }: { reason: UnboundReason; message: string }): ConditionState {
  return { type: "Bound", status: "False", reason, message: clip(message) };
}

/** Returns the condition that reports whether the bound Pod is ready. */
export function podReadiness(fields: WorkspaceFields, readiness: Readiness): ConditionState {
  return readiness.ready
    ? { type: "PodReady", status: "True", reason: "PodReady", message: `Pod ${fields.boundPod} is ready` }
    : { type: "PodReady", status: "False", reason: readiness.reason, message: clip(readiness.message) };
}

/** Records why the workspace is not bound. */
export function wait(fields: WorkspaceFields, cause: Cause<UnboundReason>): WorkspaceFields {
  const condition = unbound(cause);
  return { ...withCondition(fields, condition, cause.now), reason: cause.reason, message: condition.message };
}

/** Records the Pod that holds the directory. */
export function bind(
  fields: WorkspaceFields,
  to: { runtime: string; pod: string; podUID: string; path: string; now: number },
): WorkspaceFields {
  const { reason: _reason, message: _message, ...rest } = fields;
  const { runtime, pod, podUID, path, now } = to;
  const bound = { ...rest, runtime, boundPod: pod, boundPodUID: podUID, path, boundTime: timestamp(now) };
  const condition = { type: "Bound", status: "True", reason: "Bound", message: `bound to Pod ${pod}` } as const;
  return setReadiness(withCondition(bound, condition, now), { ready: true, now });
}

/** Returns how a service has exited, if that is why the bound Pod is not ready, or was not ready when it was lost. */
export function serviceCrash({ conditions }: WorkspaceFields = {}): string | undefined {
  const readiness = findCondition(conditions, "PodReady");
  return readiness?.reason === "ServiceCrashing" ? readiness.message : undefined;
}

export function failToStart(
  fields: WorkspaceFields,
  { problems, now }: { problems: readonly PodProblem[]; now: number },
): WorkspaceFields {
  return lose(fields, { reason: "PodStartFailed", message: mostUrgent(problems)?.message ?? "", now });
}

/**
 * Records that the files are lost. The report of a crashing service is kept, because it explains why the Pod was
 * removed.
 */
export function lose(
  fields: WorkspaceFields,
  cause: Cause<LoseReason | "PodStartFailed" | "RestoreFailed">,
): WorkspaceFields {
  const { reason, now } = cause;
  const message = clip(cause.message);
  const wasRestoring = findCondition(fields.conditions, "Restored")?.status === "False";
  const ended = wasRestoring
    ? withCondition(fields, { type: "Restored", status: "False", reason, message }, now)
    : fields;
  const unbound = withCondition(ended, { type: "Bound", status: "False", reason, message }, now);
  if (serviceCrash(fields) !== undefined) return { ...unbound, reason, message };
  return { ...withCondition(unbound, { type: "PodReady", status: "False", reason, message }, now), reason, message };
}

/** Records that no new Run may claim the workspace. */
export function release(fields: WorkspaceFields, cause: Cause<ReleaseReason>): WorkspaceFields {
  return { ...fields, reason: cause.reason, message: clip(cause.message) };
}

/** The facts that determine how long a workspace is kept. */
export interface Retention {
  readonly ttlSeconds: number;
  readonly cleanupPolicy: string;
  readonly activeRuns: number;
  /** Whether the TTL has elapsed since the binding and since the end of the latest Run. */
  readonly hasElapsed: boolean;
  /** Whether the workspace is unbound, and needs a Run before it can be bound. */
  readonly awaitsFirstRun: boolean;
}

/** Releases a workspace whose TTL has expired. */
export function expire(
  fields: WorkspaceFields,
  { ttlSeconds, now }: { ttlSeconds: number; now: number },
): WorkspaceFields {
  return release(fields, { reason: "TTLExpired", message: `unused for ${ttlSeconds} s`, now });
}

/** Records how many Runs use the workspace. */
export function use(fields: WorkspaceFields, { activeRuns, now }: { activeRuns: number; now: number }) {
  // The count is in activeRuns. Repeating it here would change the message with every Run.
  const message = "active Runs refer to the workspace";
  const condition = { type: "InUse", status: "True", reason: "ActiveRuns", message } as const;
  return { ...withCondition(fields, condition, now), activeRuns };
}

/** Records that no Run uses the workspace. The time of the last use never decreases. */
export function unused(fields: WorkspaceFields, last: { lastUsedTime: string; now: number }): WorkspaceFields {
  const message = "no active Run refers to the workspace";
  const condition = { type: "InUse", status: "False", reason: "Unused", message } as const;
  const isLater = (parseTime(last.lastUsedTime) ?? 0) > (parseTime(fields.lastUsedTime) ?? 0);
  return {
    ...withCondition(fields, condition, last.now),
    activeRuns: 0,
    ...(isLater && { lastUsedTime: last.lastUsedTime }),
  };
}

/** Records the readiness of the workspace's Pod as a condition. */
export function setReadiness(fields: WorkspaceFields, readiness: Readiness & { now: number }): WorkspaceFields {
  return withCondition(fields, podReadiness(fields, readiness), readiness.now);
}
