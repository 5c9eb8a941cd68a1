import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { isCancelReason } from "#machines/job/status.ts";
import { runsAsCleanup, type StepCancelFacts } from "#machines/step/cancel.ts";
import type { StoppingParent } from "#machines/work/cleanup.ts";
import { parseTime } from "#util/time.ts";
import type { Progress } from "#workflows/expressions/functions.ts";
import { evaluateIf } from "../conditions.ts";
import type { JobContext } from "../job/context.ts";
import { cleanupTimeSince } from "../job/observe-stop.ts";
import { whyFilesLost } from "../job/workspace.ts";
import type { StepContext } from "./context.ts";
import { outerValues } from "./scope.ts";

/** Reports a job, or one of its steps that uses an Action, if it is stopping. */
export function observeStopping(context: JobContext, action?: StepStatus): StoppingParent[] {
  const { phase, stopTime, pauseTime, steps = [] } = action ?? context.jobStatus;
  if (phase !== "Stopping") return [];
  const [start, pause] = [parseTime(stopTime), parseTime(pauseTime)];
  return [
    {
      ...(start !== undefined && {
        cleanupUsedMs: pause === undefined ? cleanupTimeSince(start, context) : pause - start,
      }),
      steps: steps.map((step) => step.phase),
      hasFiles: context.jobStatus.reason !== "PodStartFailed" && whyFilesLost(context) === undefined,
      isTerminating: context.runStop?.reason === "Terminated",
    },
  ];
}

/** Reports the job and the Action around a step, if they are stopping. */
export const stoppingAround = (context: StepContext): StoppingParent[] =>
  context.action ? stoppingInside(context.action) : observeStopping(context);

/** Reports the stopping parents of an Action's steps. An Action that exceeded its own timeout has its own time for cleanup. */
export function stoppingInside(action: StepContext): StoppingParent[] {
  const { phase, reason } = action.stepStatus;
  if (phase !== "Stopping") return [];
  const hasOwnTime = reason === "Timeout" || !stopsWithJob(action);
  return [...observeStopping(action), ...(hasOwnTime ? observeStopping(action, action.stepStatus) : [])];
}

/** Reports to a running step that its job or Action is stopping, with the value that the step's `if` has now. */
export function observeCancel(context: StepContext): StepCancelFacts | undefined {
  const { step, scope } = context;
  const stopping = stoppingAround(context);
  if (stopping.length === 0) return undefined;
  const result = evaluateIf(step.if, () => outerValues(scope), progressOfEnding(stopCause(context)));
  return { stopping, checksStatus: step.if?.asksStatus === true, ...(result.ok && { value: result.holds }) };
}

export function stopsWithJob(action: StepContext): boolean {
  const facts = observeCancel(action);
  return facts !== undefined && !runsAsCleanup(facts);
}

/** Returns the status that explains a step's cleanup: its Action's if that has timed out, and otherwise its job's. */
export const stopCause = ({ action, jobStatus }: StepContext): JobStatus | StepStatus =>
  action?.stepStatus.reason === "Timeout" ? action.stepStatus : jobStatus;

/**
 * Returns the results of the status functions in a job that must end. A timed-out job has failed and its steps are cancelled, so
 * both functions are true, whichever one users expect.
 */
export function progressOfEnding({ reason }: Pick<JobStatus, "reason">): Progress {
  return { success: false, failure: !isCancelReason(reason), cancelled: true };
}
