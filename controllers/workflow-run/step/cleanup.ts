import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import type { PassTime } from "#kube/pass-time.ts";
import { isCancelReason } from "#machines/job/status.ts";
import { cleanupMs, type StoppingParent } from "#machines/work/cleanup.ts";
import { parseTime } from "#util/time.ts";
import type { Progress } from "#workflows/expressions/functions.ts";
import { type JobContext, whyUnavailable, workspaceOf } from "../job/context.ts";

/** Returns the time that cleanup has used, and sets a timer for its deadline. */
export function cleanupTimeSince(start: number, { now, hasPassed }: PassTime): number {
  hasPassed(start + cleanupMs);
  return now - start;
}

/** Reports a job, or one of its steps that uses an Action, if it is stopping. */
export function observeStopping(context: JobContext, job: JobStatus, action?: StepStatus): StoppingParent[] {
  const { phase, stopTime, pauseTime, steps = [] } = action ?? job;
  if (phase !== "Stopping") return [];
  const [start, pause] = [parseTime(stopTime), parseTime(pauseTime)];
  return [
    {
      ...(start !== undefined && {
        cleanupUsedMs: pause === undefined ? cleanupTimeSince(start, context) : pause - start,
      }),
      steps: steps.map((step) => step.phase),
      hasFiles: job.reason !== "PodStartFailed" && whyUnavailable(workspaceOf(context, job)) === undefined,
      isTerminating: context.isTerminating,
    },
  ];
}

/**
 * Returns the results of the status functions in a job that must end. A timed-out job has failed and its steps are cancelled, so
 * both functions are true, whichever one users expect.
 */
export function progressOfEnding({ reason }: Pick<JobStatus, "reason">): Progress {
  return { success: false, failure: !isCancelReason(reason), cancelled: true };
}
