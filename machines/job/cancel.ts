import { write } from "../lib/write.ts";
import { type CleanupClock, isOutOfCleanupTime } from "../work/cleanup.ts";
import { wasInterrupted } from "../work/derive.ts";
import { type Cause, facts, type IfResult, type Update } from "../work/start.ts";
import * as updates from "./status.ts";

export interface StopRequest {
  readonly reason: updates.JobCancelReason;
  readonly message: string;
}

export interface CancelFacts extends StopRequest, CleanupClock, Partial<Pick<IfResult, "checksStatus" | "value">> {
  /** The request allows cleanup jobs, so the job's `if` is reported too. */
  readonly allowsCleanup?: boolean;
  /** The job's dependencies have finished, and its `if` would be true if the run were not stopping. */
  readonly trueWithoutStop?: boolean;
  /**
   * If the run has timed out, the milliseconds since then, since the job's last dependency finished, or since a job
   * with a timeout started.
   */
  readonly cleanupUsedMs?: number;
  /** A second request, from the job's matrix or concurrency group. It also applies to cleanup jobs. */
  readonly otherRequest?: StopRequest;
}

type Cancel = CancelFacts & { readonly now: number };
type Stop = Update<updates.JobFields, Cause<updates.JobCancelReason>>;

/** Returns the request that applies to the job. The value of `if` counts only once the dependencies have finished. */
function requestOf(event: CancelFacts): StopRequest | undefined {
  const isExcludedByStop = event.trueWithoutStop && event.value === false;
  const hasTime = !isOutOfCleanupTime(event);
  return event.allowsCleanup && event.checksStatus && !isExcludedByStop && hasTime ? event.otherRequest : event;
}

/** A waiting job that its group has replaced is not skipped. GROUP_REJECTED cancels it instead. */
function requestWhileWaiting(event: CancelFacts): StopRequest | undefined {
  const request = requestOf(event);
  return request?.reason === "Superseded" ? undefined : request;
}

/** Returns the request that applies to a job that has left Waiting. */
export function requestOnceReady(event: CancelFacts | undefined): StopRequest | undefined {
  return event?.value ? requestOf(event) : event;
}

export const cancelGuards = {
  /**
   * A request allows no more cleanup, `if` has no status function such as `always()`, or the stop has made `if` false.
   * A request from the job's concurrency group does not count.
   */
  cannotBeCleanupJob: (_: unknown, event: Cancel) => requestWhileWaiting(event) !== undefined,
  /** A request allows no more cleanup, `if` has no status function, or `if` is no longer true. */
  isNotCleanupJob: (_: unknown, event: Cancel) => requestOnceReady(event) !== undefined,
};

function withRequest(stop: Stop, select: typeof requestWhileWaiting): Update<updates.JobFields, Cancel> {
  return (fields, event) => stop(fields, { ...event, ...select(event) });
}

/** Returns the guard and the action of CANCEL for a job that has left Waiting. */
export function unlessCleanupJob(stop: Stop) {
  return {
    guard: { type: "isNotCleanupJob", params: facts<Cancel> },
    actions: write(withRequest(stop, requestOnceReady)),
  } as const;
}

export const skipsWaiting = {
  guard: { type: "cannotBeCleanupJob", params: facts<Cancel> },
  target: "Skipped",
  actions: write(withRequest(updates.end, requestWhileWaiting)),
  description:
    "The workflow or the matrix began to stop before the job could start. A cleanup job survives a Stop or a timeout.",
  meta: { writer: "controller", reason: [...updates.cancelReasons, "InstanceFailed"] },
} as const;

/** The transition of SUPERSEDED for a stopping job, which keeps the reason for which it began to stop. */
export const recordsReplacement = {
  guard: "noDecisionRecorded",
  actions: write((fields: updates.JobFields): updates.JobFields => ({ ...fields, noRetry: true })),
  description:
    "The job is already stopping for another reason. The replacement is recorded, so that no caller retries the job.",
  meta: { writer: "controller" },
} as const;

export const queuedCancelGuards = {
  /** The status does not show that the job, or any work in it, was rejected, stopped or replaced. */
  noDecisionRecorded: ({ context }: { readonly context: { readonly status: updates.JobFields } }) =>
    !wasInterrupted(context.status),
  /** The job must stop, and it has already made an attempt or its concurrency group has replaced it. */
  cancelledAfterItsTurn({ context }: { readonly context: { readonly status: updates.JobFields } }, event: Cancel) {
    const request = requestOnceReady(event);
    return request !== undefined && (updates.attemptsMade(context.status) > 1 || request.reason === "Superseded");
  },
};

/** The branches of CANCEL for a queued job. */
export const endsQueued = [
  {
    ...unlessCleanupJob(updates.end),
    guard: { type: "cancelledAfterItsTurn", params: facts<Cancel> },
    target: "Cancelled",
    description: "The job was stopped between two attempts, or a newer member of its concurrency group replaced it.",
    meta: { writer: "controller", reason: updates.jobCancelReasons },
  },
  { ...skipsWaiting, ...unlessCleanupJob(updates.end) },
] as const;
