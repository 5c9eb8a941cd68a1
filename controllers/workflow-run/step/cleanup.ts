import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { isCancelReason } from "#machines/job/status.ts";
import type { Course } from "#machines/step/start.ts";
import { decideCourse } from "#machines/work/cleanup.ts";
import type { Progress } from "#workflows/expressions/functions.ts";
import { type JobContext, whyUnavailable, workspaceOf } from "../job/context.ts";

/** Determines which steps of a running job, or of an Action in that job, may run. */
export function courseOf(context: JobContext, job: JobStatus, action?: StepStatus): Course {
  const { isTerminating, hasPassed } = context;
  return decideCourse(action ?? job, {
    isTerminating,
    hasFiles: () => job.reason !== "PodStartFailed" && whyUnavailable(workspaceOf(context, job)) === undefined,
    hasPassed,
  });
}

/**
 * Returns the results of the status functions in a job that must end. A timed-out job has failed and its steps are cancelled, so
 * both functions are true, whichever one users expect.
 */
export function progressOfEnding({ reason }: Pick<JobStatus, "reason">): Progress {
  return { success: false, failure: !isCancelReason(reason), cancelled: true };
}
