/** Decides which jobs a request to stop applies to, and whether a stopping job may clean up. */
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { parseTime } from "#api/time.ts";
import { isBad } from "./derive.ts";
import * as moves from "./job-status.ts";
import { write } from "./lib/write.ts";
import type { Course } from "./work/step-turn.ts";
import { facts, type IfResult, type Move, type Why } from "./work/turn.ts";

export interface StopRequest {
  readonly reason: moves.JobCancelReason;
  readonly message: string;
}

export interface CancelFacts extends StopRequest, Partial<Pick<IfResult, "checksStatus" | "value">> {
  /** The request allows cleanup jobs, so the job's `if` is reported too. */
  readonly allowsCleanup?: boolean;
  /** A second request, from the job's matrix or concurrency group. It also applies to cleanup jobs. */
  readonly otherRequest?: StopRequest;
}

type Cancel = CancelFacts & { readonly now: number };
type Stop = Move<moves.JobFields, Why<moves.JobCancelReason>>;

/** Returns the request that applies to a waiting job. The value of `if` counts only once the dependencies have finished. */
function requestWhileWaiting(seen: CancelFacts): StopRequest | undefined {
  return seen.allowsCleanup && seen.checksStatus ? seen.otherRequest : seen;
}

/** Returns the request that applies to a job that has left Waiting. */
export function requestOnceReady(seen: CancelFacts | undefined): StopRequest | undefined {
  return seen?.value ? requestWhileWaiting(seen) : seen;
}

export const cancelGuards = {
  /** A request does not allow cleanup jobs, or `if` has no status function such as `always()`. */
  cannotBeCleanupJob: (_: unknown, seen: Cancel) => requestWhileWaiting(seen) !== undefined,
  /** A request does not allow cleanup jobs, `if` has no status function, or `if` is no longer true. */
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
  description: "The workflow or the matrix began to stop before the job could start. A cleanup job survives a Stop.",
  meta: { writer: "controller", reason: moves.jobCancelReasons },
} as const;

export const skipsQueued = { ...skipsWaiting, ...unlessCleanupJob(moves.end) } as const;

/**
 * Whether an instance triggers fail-fast. An instance that a Retry has kept does not. Nor does a superseded instance,
 * because GitHub treats it as cancelled.
 */
export const triggersFailFast = (job: JobStatus, runAttempt = 1): boolean =>
  job.phase === "Failed" && job.reason !== "Superseded" && isBad(job) && (job.opened?.runAttempt ?? 1) === runAttempt;

/** How long a job may clean up after it is asked to end, in milliseconds. GitHub allows the same time. */
const cleanupMs = 300_000;

/** Returns the cleanup deadline of a job that must end, in milliseconds since the epoch. Returns undefined for any other job. */
function cleanupDeadline({ phase, stopTime }: JobStatus): number | undefined {
  const since = phase === "Stopping" ? parseTime(stopTime) : undefined;
  return since === undefined ? undefined : since + cleanupMs;
}

interface CleanupFacts {
  readonly isTerminating: boolean;
  readonly hasFiles: () => boolean;
  readonly hasPassed: (deadline: number) => boolean;
}

/** Determines which steps may run. Cleanup is possible only after a step has started, and only while the job's files exist. */
export function decideCourse(job: JobStatus, { isTerminating, hasFiles, hasPassed }: CleanupFacts): Course {
  if (job.phase !== "Stopping") return "continues";
  const deadline = cleanupDeadline(job);
  const hasStarted = job.steps?.some(({ phase }) => phase !== "Waiting" && phase !== "Skipped");
  return deadline !== undefined && !hasPassed(deadline) && !isTerminating && hasStarted && hasFiles()
    ? "cleans up"
    : "ends";
}
