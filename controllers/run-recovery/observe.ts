import type { Run, RunStatus } from "#api/kinds/run.ts";
import { hasPauseRequestFailed } from "#api/pausing.ts";
import { deadlineOf, isTerminal, retryOf, silenceMs, timeoutOf } from "#api/runs.ts";
import { parseTime } from "#api/time.ts";
import { hasEnded, isDeleting, isDraining, isEvicted, isTainted, lostAfterDeletionMs } from "#controllers/pods.ts";
import type { Pod } from "#kube/builtin.ts";
import type { LostReason, RunEvent } from "#machines/run.ts";

export interface Seen {
  readonly run: Run;
  /** The Pod that currently has the assigned Pod's name. */
  readonly pod: Pod | undefined;
  readonly runtimeExists: boolean;
  /**
   * When this controller first observed the attempt running, in milliseconds since the epoch. `startTime` comes from the agent's
   * clock, and a wrong clock must not cause a Run to be unassigned.
   */
  readonly runningSince: number | undefined;
}

/**
 * S1  Scheduled or Running, Pod gone, replaced, ended, or long past its grace period -> POD_LOST
 * S2  Running, Pod there but not ready                                               -> wait: it may still work
 * S3  Running, far beyond its timeout                                                -> POD_LOST NodeLost
 * S4  Pending again, Runtime deleted                                                 -> RUNTIME_DELETED
 * S5  Pending for the first time, no Runtime                                         -> wait: it may come
 * S6  Paused, termination requested                                                  -> CANCEL
 * S7  Paused, spec.paused no longer true, and this request has not failed yet        -> RESUME
 */
export function observe(seen: Seen, status: RunStatus, now: number): RunEvent | undefined {
  const { run, runtimeExists } = seen;
  if (isTerminal(status.phase)) return undefined;
  if (status.phase === "Paused") return observePaused({ ...run, status }, now);
  if (status.phase === "Pending") {
    if (runtimeExists || (status.assignmentEpoch ?? 0) === 0) return undefined;
    return { type: "RUNTIME_DELETED", message: `Runtime ${run.spec.runtime} was deleted`, now };
  }
  const lost = lostPod(seen, status, now) ?? silent(seen, status, now);
  if (lost === undefined) return undefined;
  // The Pod was deleted along with its Runtime, so another attempt could not be scheduled.
  const reason = runtimeExists ? lost.reason : "RuntimeDeleted";
  return { type: "POD_LOST", reason, message: lost.message, retry: retryOf(run.spec), now };
}

function observePaused(run: Run, now: number): RunEvent | undefined {
  const { termination, paused } = run.spec;
  if (termination !== undefined) {
    return { type: "CANCEL", message: termination.message ?? "closed while it was paused", now };
  }
  if (paused || hasPauseRequestFailed(run)) return undefined;
  return { type: "RESUME", generation: run.metadata.generation ?? 0, now };
}

/** Whether a session has asked to be paused when its Pod drains, and that has begun. */
export function mustPauseForDrain({ spec, status }: Run, pod: Pod | undefined): boolean {
  if (!spec.mode?.session?.pauseOnDrain || spec.paused || spec.termination !== undefined) return false;
  if (status?.phase !== "Ready" || pod === undefined || pod.metadata.uid !== status.assignedPodUID) return false;
  return isDraining(pod) || isDeleting(pod);
}

/** Returns when a session has asked to be paused because of its timeout, in milliseconds since the epoch. */
export function pauseDeadline({ spec, status }: Pick<Run, "spec" | "status">): number | undefined {
  const isWaiting = status?.phase === "Ready" && !spec.paused && spec.termination === undefined;
  return isWaiting && spec.mode?.session?.pauseOnTimeout ? deadlineOf({ spec, status }) : undefined;
}

interface Lost {
  readonly reason: LostReason;
  readonly message: string;
}

function lostPod({ pod }: Seen, status: RunStatus, now: number): Lost | undefined {
  const name = status.assignedPod;
  if (pod === undefined) return { reason: "PodDeleted", message: `Pod ${name} was deleted` };
  if (pod.metadata.uid !== status.assignedPodUID) {
    return { reason: "PodDeleted", message: `Pod ${name} was replaced by another Pod with the same name` };
  }
  if (hasEnded(pod)) return { reason: endReason(pod), message: `Pod ${name} has ended: ${describeEnd(pod)}` };
  if (isTainted(pod)) return { reason: "NodeLost", message: `Pod ${name} was removed because its node is lost` };
  const deletion = parseTime(pod.metadata.deletionTimestamp);
  if (deletion !== undefined && now >= deletion + lostAfterDeletionMs) {
    return { reason: "NodeLost", message: `Pod ${name} is still terminating long after its grace period` };
  }
  return undefined;
}

const endReason = (pod: Pod): LostReason => (isEvicted(pod) ? "PodEvicted" : "PodDeleted");

const describeEnd = (pod: Pod) => pod.status?.message ?? pod.status?.reason ?? `phase ${pod.status?.phase}`;

function silent(seen: Seen, status: RunStatus, now: number): Lost | undefined {
  const deadline = silenceDeadline(seen, status);
  if (deadline === undefined || now < deadline) return undefined;
  return {
    reason: "NodeLost",
    message: `the attempt is long past its timeout, and the kruntimes agent in Pod ${status.assignedPod} has not reported a result`,
  };
}

function silenceDeadline({ run, runningSince }: Seen, status: RunStatus): number | undefined {
  const timeout = timeoutOf(run.spec);
  if (status.phase !== "Running" || runningSince === undefined || timeout === undefined) return undefined;
  return runningSince + timeout + silenceMs;
}

/** Returns when to reconcile again even if nothing changes. This is the earliest deadline that {@link observe} waits for. */
export function nextDeadline(seen: Seen, status: RunStatus): number | undefined {
  if (status.phase !== "Scheduled" && status.phase !== "Running") return pauseDeadline({ ...seen.run, status });
  const deletion = parseTime(seen.pod?.metadata.deletionTimestamp);
  const deadlines = [
    silenceDeadline(seen, status),
    deletion === undefined ? undefined : deletion + lostAfterDeletionMs,
  ].filter((deadline) => deadline !== undefined);
  return deadlines.length === 0 ? undefined : Math.min(...deadlines);
}
