import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { parseTime } from "#api/time.ts";
import { isCancelReason } from "#machines/job-status.ts";
import type { Progress } from "#workflows/expressions/functions.ts";
import { type JobContext, whyGone, workspaceOf } from "./job-context.ts";

/** How long a job may clean up, in milliseconds from when it was asked to end; GitHub gives as much. */
const cleanupMs = 300_000;

/**
 * Which steps may run: all steps that are due, only the steps whose `if` is true even though the job must end, or none.
 * As on GitHub, `if` is evaluated again for a running step, so a step with `always()` is not cancelled.
 */
export type Course = "continues" | "cleans up" | "ends";

/** Determines which steps of a running job may run. */
export function courseOf(context: JobContext, job: JobStatus): Course {
  if (job.phase !== "Stopping") return "continues";
  return mayCleanUp(context, job) ? "cleans up" : "ends";
}

/** Until when a job that must end may clean up, in milliseconds since the epoch; undefined for every other job. */
export function cleanupDeadline({ phase, stopTime }: JobStatus): number | undefined {
  const since = phase === "Stopping" ? parseTime(stopTime) : undefined;
  return since === undefined ? undefined : since + cleanupMs;
}

/** There is something to clean up once a step has begun, and only where its files are. */
function mayCleanUp(context: JobContext, job: JobStatus): boolean {
  const deadline = cleanupDeadline(job);
  return (
    deadline !== undefined &&
    context.now < deadline &&
    !context.isTerminating &&
    (job.steps ?? []).some(({ phase }) => phase !== "Waiting" && phase !== "Skipped") &&
    whyGone(workspaceOf(context, job)) === undefined
  );
}

/**
 * What status functions answer in a job that must end. One that is out of time has failed, and its steps are cancelled: so both hold,
 * whichever of them people expect.
 */
export function progressOfEnding({ reason }: Pick<JobStatus, "reason">): Progress {
  return { success: false, failure: !isCancelReason(reason), cancelled: true };
}
