import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { Observers } from "#machines/lib/observe.ts";
import type { StepFields } from "#machines/step/status.ts";
import type { stepActionMachine } from "#machines/step-action/machine.ts";
import type { StoppingParent } from "#machines/work/cleanup.ts";
import { hasStepToStart, noStepEnded } from "#machines/work/derive.ts";
import { formatDuration } from "#util/duration.ts";
import { parseTime } from "#util/time.ts";
import type { ActionWork, StepPlan } from "#workflows/plan.ts";
import { holds } from "../conditions.ts";
import { whyUnavailable, workspaceOf } from "../job/context.ts";
import { observeCancel } from "./context.ts";
import { type ChainEnd, leftBehind, observeEnded, observeFinished } from "./observe-end.ts";
import { observeTurn, type StepSeen } from "./observe-start.ts";
import { ownValues, type StepListContext } from "./scope.ts";

/** A step that uses an Action, and the inputs for its decisions. */
export interface ActionSeen extends StepSeen {
  readonly job: JobStatus;
  /** The context of the Action's steps. */
  readonly inner: StepListContext;
  readonly work: ActionWork;
  /** Whether the step must end. */
  readonly isEnding: boolean;
  /** The stopping parents of the Action's steps. */
  readonly stopping: readonly StoppingParent[];
}

export const stepActionObservers: Observers<typeof stepActionMachine, ActionSeen> = {
  TURN_SEEN: observeTurn,
  DUE: ({ work, chain }) => ({ steps: work.plan.steps.map(({ name }) => name), now: chain.context.now }),
  STEPS_FINISHED: (seen, { steps = [] }) => observeFinished(steps, endOf(seen)),
  STEPS_ENDED: (seen, { steps = [] }) => observeEnded(steps, seen.stopping, endOf(seen)),
  CANCEL: ({ chain, stepList, plan }) => observeCancel(chain, stepList, plan),
  SUSPENSION_SEEN: ({ chain: { context } }) => ({ isSuspended: context.isSuspended, now: context.now }),
  TIME_OUT(seen, step) {
    const { now, hasPassed } = seen.chain.context;
    if (!hasPassed(actionDeadline(seen.plan, step))) return undefined;
    const message = `the step took longer than ${formatDuration(seen.plan.timeoutMs ?? 0)}`;
    return { message, now };
  },
  WORKSPACE_LOST(seen, { steps = [] }) {
    // If no step has used the files, the job handles the loss by taking a new workspace.
    if (!hasStepToStart(steps) || noStepEnded(seen.job.steps ?? [])) return undefined;
    const message = whyUnavailable(workspaceOf(seen.chain.context, seen.job));
    return message === undefined ? undefined : { message, ...leftBehind(endOf(seen)), continued: false };
  },
};

/** Returns the time at which a step that uses an Action times out, or undefined if it has no timeout or has not started. */
export function actionDeadline(plan: StepPlan, step: StepFields): number | undefined {
  const start = parseTime(step.startTime);
  return plan.timeoutMs === undefined || start === undefined ? undefined : start + plan.timeoutMs;
}

function endOf({ chain, stepList, inner, plan, work }: ActionSeen): ChainEnd {
  const continued = () => (holds(plan.continueOnError, () => ownValues(stepList, plan)) ? { continued: true } : {});
  return { stepList: inner, outputs: work.plan.outputs, continued, budget: chain.budget, now: chain.context.now };
}
