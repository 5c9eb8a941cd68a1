import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { type JobEffect, type JobEvent, jobMachine, jobStatus, restoreJob } from "#machines/job/machine.ts";
import type { JoinGroup } from "#machines/job/start.ts";
import {
  type JobWorkflowEffect,
  jobWorkflowMachine,
  jobWorkflowStatus,
  restoreJobWorkflow,
} from "#machines/job-workflow/machine.ts";
import { nextEvent } from "#machines/lib/observe.ts";
import { settle } from "#machines/lib/settle.ts";
import { isActive } from "#machines/work/derive.ts";
import { advanceSteps } from "../step/advance-steps.ts";
import type { NestedStepEffect } from "../step/context.ts";
import { childKinds } from "./child-kinds.ts";
import type { JobContext } from "./context.ts";
import { jobWorkflowObservers } from "./observe-call.ts";
import type { JobPassContext } from "./observe-start.ts";
import { jobObservers, stepsSeen } from "./observe-steps.ts";

export type AnyJobEffect = JobEffect | JobWorkflowEffect | NestedStepEffect;

/** Runs one pass over a job, using the statechart for its kind. Returns the same object if the job has not changed. */
export function reconcileJob(
  context: JobContext,
  old: JobStatus,
  passContext: JobPassContext,
  add: (effect: AnyJobEffect | JoinGroup) => void,
): JobStatus {
  const kind = childKinds[context.job.work.kind];
  if (kind !== undefined) {
    const settled = settle({
      machine: jobWorkflowMachine,
      snapshot: restoreJobWorkflow(old),
      observe: (snapshot) =>
        nextEvent(jobWorkflowMachine, snapshot, jobWorkflowObservers, { ...passContext, context, kind }),
    });
    settled.effects.forEach(add);
    return settled.changed ? jobWorkflowStatus(settled.snapshot) : old;
  }
  const settled = settle({
    machine: jobMachine,
    snapshot: restoreJob(old),
    observe: (snapshot): JobEvent | undefined => {
      const status = jobStatus(snapshot);
      if (isActive(status)) {
        const { steps, artifacts, effects } = advanceSteps(context, status, passContext);
        effects.forEach(add);
        if (steps !== undefined) return { type: "STEPS", steps, artifacts };
      }
      return nextEvent(jobMachine, snapshot, jobObservers, stepsSeen({ ...passContext, context }, status));
    },
  });
  settled.effects.forEach(add);
  return settled.changed ? jobStatus(settled.snapshot) : old;
}
