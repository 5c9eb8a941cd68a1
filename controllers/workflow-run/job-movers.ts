import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { isActive } from "#machines/derive.ts";
import { type JobEffect, type JobEvent, jobMachine, jobStatus, restoreJob } from "#machines/job.ts";
import {
  type JobWorkflowEffect,
  jobWorkflowMachine,
  jobWorkflowStatus,
  restoreJobWorkflow,
} from "#machines/job-workflow.ts";
import { settle } from "#machines/lib/settle.ts";
import type { JobPlan } from "#workflows/plan.ts";
import { advanceSteps } from "./advance-steps.ts";
import type { JobContext } from "./job-context.ts";
import { observeCall } from "./observe-call.ts";
import { observeJob } from "./observe-job.ts";
import type { JobPassContext } from "./observe-needs.ts";
import type { PlacedEffect } from "./steps/chain.ts";

export type MoverEffect = JobEffect | JobWorkflowEffect | PlacedEffect;

/** @returns the job after this pass, or the same object if it has not changed */
type JobMover = (
  context: JobContext,
  old: JobStatus,
  standing: JobPassContext,
  add: (effect: MoverEffect) => void,
) => JobStatus;

const followChild: JobMover = (context, old, standing, add) => {
  const settled = settle({
    machine: jobWorkflowMachine,
    snapshot: restoreJobWorkflow(old),
    observe: (snapshot) => observeCall(context, jobWorkflowStatus(snapshot), standing),
  });
  settled.effects.forEach(add);
  return settled.changed ? jobWorkflowStatus(settled.snapshot) : old;
};

/** The statechart and observer for each kind of job. */
export const jobMovers: Readonly<Record<JobPlan["work"]["kind"], JobMover>> = {
  steps(context, old, standing, add) {
    const settled = settle({
      machine: jobMachine,
      snapshot: restoreJob(old),
      observe: (snapshot): JobEvent | undefined => {
        const status = jobStatus(snapshot);
        if (isActive(status)) {
          const { steps, artifacts, effects } = advanceSteps(context, status, standing);
          effects.forEach(add);
          if (steps !== undefined) return { type: "STEPS", steps, artifacts };
        }
        return observeJob(context, status, standing);
      },
    });
    settled.effects.forEach(add);
    return settled.changed ? jobStatus(settled.snapshot) : old;
  },
  workflow: followChild,
  batch: followChild,
};
