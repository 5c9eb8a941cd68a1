import { write } from "../lib/write.ts";
import { cleanupMs } from "../work/cleanup.ts";
import { facts, type IfResult, type Move, type Why } from "../work/start.ts";
import * as moves from "./status.ts";

export interface StopRequest {
  readonly reason: moves.JobCancelReason;
  readonly message: string;
}

export interface CancelFacts extends StopRequest, Partial<Pick<IfResult, "checksStatus" | "value">> {
  /** The request allows cleanup jobs, so the job's `if` is reported too. */
  readonly allowsCleanup?: boolean;
  /** The job's dependencies have finished, and its `if` would be true if the run were not stopping. */
  readonly trueWithoutStop?: boolean;
  /** If the run has timed out, the milliseconds since then, or since the job's last dependency finished. */
  readonly cleanupUsedMs?: number;
  /** A second request, from the job's matrix or concurrency group. It also applies to cleanup jobs. */
  readonly otherRequest?: StopRequest;
}

type Cancel = CancelFacts & { readonly now: number };
type Stop = Move<moves.JobFields, Why<moves.JobCancelReason>>;

/** Returns the request that applies to a waiting job. The value of `if` counts only once the dependencies have finished. */
function requestWhileWaiting(seen: CancelFacts): StopRequest | undefined {
  const isExcludedByStop = seen.trueWithoutStop && seen.value === false;
  const hasTime = (seen.cleanupUsedMs ?? 0) < cleanupMs;
  return seen.allowsCleanup && seen.checksStatus && !isExcludedByStop && hasTime ? seen.otherRequest : seen;
}

/** Returns the request that applies to a job that has left Waiting. */
export function requestOnceReady(seen: CancelFacts | undefined): StopRequest | undefined {
  return seen?.value ? requestWhileWaiting(seen) : seen;
}

export const cancelGuards = {
  /** A request allows no more cleanup, `if` has no status function such as `always()`, or the stop has made `if` false. */
  cannotBeCleanupJob: (_: unknown, seen: Cancel) => requestWhileWaiting(seen) !== undefined,
  /** A request allows no more cleanup, `if` has no status function, or `if` is no longer true. */
  isNotCleanupJob: (_: unknown, seen: Cancel) => requestOnceReady(seen) !== undefined,
};

function withRequest(stop: Stop, select: typeof requestWhileWaiting): Move<moves.JobFields, Cancel> {
  return (fields, seen) => stop(fields, { ...seen, ...select(seen) });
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
  actions: write(withRequest(moves.end, requestWhileWaiting)),
  description:
    "The workflow or the matrix began to stop before the job could start. A cleanup job survives a Stop or a timeout.",
  meta: { writer: "controller", reason: moves.jobCancelReasons },
} as const;

export const queuedCancelGuards = {
  /** The job must stop, and it has already made an attempt or its concurrency group has replaced it. */
  cancelledAfterItsTurn({ context }: { readonly context: { readonly status: moves.JobFields } }, seen: Cancel) {
    const request = requestOnceReady(seen);
    return request !== undefined && (moves.attemptsMade(context.status) > 1 || request.reason === "Superseded");
  },
};

/** The branches of CANCEL for a queued job. */
export const endsQueued = [
  {
    ...unlessCleanupJob(moves.end),
    guard: { type: "cancelledAfterItsTurn", params: facts<Cancel> },
    target: "Cancelled",
    description: "The job was stopped between two attempts, or a newer member of its concurrency group replaced it.",
    meta: { writer: "controller", reason: moves.jobCancelReasons },
  },
  { ...skipsWaiting, ...unlessCleanupJob(moves.end) },
] as const;
