import { formatDuration } from "#api/duration.ts";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { parseTime } from "#api/time.ts";
import { hasStepToStart, isActive, noStepEnded } from "#machines/derive.ts";
import type { StepActionEvent } from "#machines/step-action.ts";
import type { ActionWork, StepPlan } from "#workflows/plan.ts";
import type { Budget } from "../budget.ts";
import type { Course } from "../cleanup.ts";
import { holds } from "../conditions.ts";
import { type JobContext, whyUnavailable, workspaceOf } from "../job-context.ts";
import { hasStopped, leftBehind, observeSum } from "../work/observe-chain.ts";
import { ownValues, type StepListContext } from "./context.ts";

/** A step that uses an Action, and the inputs for its decisions. */
export interface ActionContext {
  readonly context: JobContext;
  readonly job: JobStatus;
  /** The contexts of the step itself and of the Action's steps. */
  readonly stepList: StepListContext;
  readonly inner: StepListContext;
  readonly plan: StepPlan;
  readonly work: ActionWork;
  /** Whether the step must end. */
  readonly isEnding: boolean;
  /** Which of the Action's steps may run. */
  readonly course: Course;
  readonly budget: Budget;
}

/** Returns the next event for a step whose Action is running, given the nested step statuses in `step`. */
export function observeAction(input: ActionContext, step: StepStatus): StepActionEvent | undefined {
  const { context, plan, work, inner, isEnding, budget } = input;
  const { now } = context;
  const steps = step.steps ?? [];
  const continued = () => (continuesOnError(input) ? { continued: true } : {});
  const end = { stepList: inner, outputs: work.plan.outputs, continued, budget, now };
  if (step.phase === "Stopping")
    return hasStopped(steps, input.course) ? { type: "STEPS_ENDED", ...leftBehind(end) } : undefined;
  const summed = observeSum(steps, end);
  if (summed !== undefined) return summed;
  if (isEnding) return { type: "CANCEL" };
  const deadline = actionDeadline(plan, step);
  if (deadline !== undefined && now >= deadline) {
    const message = `the step took longer than ${formatDuration(plan.timeoutMs ?? 0)}`;
    return { type: "TIME_OUT", message, ...(steps.some(isActive) ? { ...continued(), now } : leftBehind(end)) };
  }
  // If no step has used the files, the job handles the loss by taking a new workspace.
  const isMissed = hasStepToStart(steps) && !noStepEnded(input.job.steps ?? []);
  const gone = isMissed ? whyUnavailable(workspaceOf(context, input.job)) : undefined;
  return gone === undefined
    ? undefined
    : { type: "WORKSPACE_LOST", message: gone, ...leftBehind(end), continued: false };
}

/**
 * Returns the time at which a step that uses an Action times out, or undefined if the step has no timeout or is not
 * running.
 */
export function actionDeadline(plan: StepPlan, step: StepStatus): number | undefined {
  const start = parseTime(step.startTime);
  if (step.phase !== "Running") return undefined;
  return plan.timeoutMs === undefined || start === undefined ? undefined : start + plan.timeoutMs;
}

/** Whether the job tolerates this step's failure. */
const continuesOnError = ({ stepList, plan }: ActionContext): boolean =>
  holds(plan.continueOnError, () => ownValues(stepList, plan));
