/** The facts that every kind of job reports when it must stop, or when it fails. */

import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { deadlineOf } from "#api/workflows/job-times.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { ReconcileTime } from "#kube/reconcile-time.ts";
import { type CancelFacts, requestOnceReady, type StopRequest } from "#machines/job/cancel.ts";
import { newJob } from "#machines/job/machine.ts";
import { cancelReasons, type RetryFacts } from "#machines/job/status.ts";
import { type CleanupClock, cleanupMs } from "#machines/work/cleanup.ts";
import { clip } from "#util/text.ts";
import { parseTime } from "#util/time.ts";
import { chainOf } from "#workflows/plan.ts";
import { declaredAttemptMs } from "#workflows/runs/cleanup-time.ts";
import { shortMessage } from "#workflows/runs/status-budget.ts";
import { followsReplacedJob, memberOf, progressOfNeeds } from "#workflows/values/values.ts";
import { whySuperseded } from "../concurrency/memberships.ts";
import { evaluateFlag, evaluateIf } from "../conditions.ts";
import { type JobContext, jobTimeoutMs, jobValuesOf, type RunStop } from "./context.ts";
import { isSourcePending } from "./observe-source.ts";

/** @param isAdmitted whether the run holds its concurrency group, which even its cleanup jobs need */
export function observeRunStop(
  { phase, reason, message, stopTime }: WorkflowRunStatus,
  isAdmitted: boolean,
): RunStop | undefined {
  if (phase !== "Stopping") return undefined;
  return {
    reason: cancelReasons.find((each) => each === reason) ?? "TimedOut",
    // The run's status has the full message. Each job repeats only its beginning.
    message: clip(message ?? "the run is stopping", 2 * shortMessage),
    ...(reason !== "Terminated" && isAdmitted && { hasCleanupJobs: true, timedOutAt: parseTime(stopTime) }),
  };
}

/** Reports the run's request to stop, and the request of the job's matrix or concurrency group. */
export function cancelFacts(context: JobContext): CancelFacts | undefined {
  const { runStop, matrixStop, job } = context;
  const otherRequest = matrixStop ?? groupStop(context);
  if (runStop?.hasCleanupJobs !== true) return runStop ?? otherRequest;

  const checksStatus = job.if?.asksStatus === true;
  return {
    reason: runStop.reason,
    message: runStop.message,
    allowsCleanup: true,
    checksStatus,
    ...(checksStatus && cleanupFacts(context, runStop)),
    ...(otherRequest && { otherRequest }),
  };
}

function groupStop({ membership }: JobContext): StopRequest | undefined {
  const message = whySuperseded(membership);
  return message === undefined ? undefined : { reason: "Superseded", message };
}

function cleanupFacts(context: JobContext, { timedOutAt }: RunStop): Partial<CancelFacts> {
  const { job, jobs } = context;
  const evaluate = (isStopping: boolean) => {
    const result = evaluateIf(
      job.if,
      () => ({ ok: true, values: jobValuesOf(context) }),
      progressOfNeeds(job, jobs, isStopping),
    );
    return result.ok ? result.holds : undefined;
  };

  const needs = job.ancestors.map((id) => memberOf(jobs, id) ?? newJob());
  if (!needs.every(({ phase }) => hasEnded(phase)) || isSourcePending(context)) return {};

  const value = evaluate(true);
  // A dependency that is slow to clean up must not use up the time of the job that reports it.
  const ends = needs.map(({ completionTime }) => parseTime(completionTime) ?? 0);
  return {
    ...(value !== undefined && { value }),
    ...(evaluate(false) && !followsReplacedJob(job, jobs) && { trueWithoutStop: true }),
    ...(timedOutAt !== undefined && jobCleanupClock(context, Math.max(timedOutAt, ...ends))),
  };
}

/** A job that declares its time gets all of that time, however long it has waited behind other work. */
function jobCleanupClock(context: JobContext, readyAt: number): CleanupClock {
  const extraCleanupMs = jobTimeoutMs(context) ?? declaredAttemptMs(context.job);
  if (extraCleanupMs === 0) return { cleanupUsedMs: cleanupTimeSince(readyAt, 0, context) };

  const startedAt = deadlineOf(context.jobStatus, 0);
  if (startedAt === undefined) return {};
  return { extraCleanupMs, cleanupUsedMs: cleanupTimeSince(Math.max(readyAt, startedAt), extraCleanupMs, context) };
}

/** Returns the time that cleanup has used, and sets a timer for its deadline. */
export function cleanupTimeSince(start: number, extraMs: number, { now, hasPassed }: ReconcileTime): number {
  hasPassed(start + cleanupMs + extraMs);
  return now - start;
}

export function retryFacts(context: JobContext): RetryFacts {
  const { job } = context;
  if (job.retry === undefined) return {};

  const stepKinds = (chainOf(job)?.steps ?? []).flatMap(({ name, work: { kind } }) =>
    kind === "action" || kind === "gate" ? [{ name, kind }] : [],
  );
  return {
    retry: job.retry,
    isEnding: requestOnceReady(cancelFacts(context)) !== undefined,
    ...(stepKinds.length > 0 && { stepKinds }),
  };
}

/** Evaluates `continue-on-error` for a job that is failing. Returns the marker for its event, or nothing. */
export function continuedMarker(context: JobContext): { readonly continued?: true } {
  return evaluateFlag(context.job.continueOnError, () => ({ ok: true, values: jobValuesOf(context) }))
    ? { continued: true }
    : {};
}
