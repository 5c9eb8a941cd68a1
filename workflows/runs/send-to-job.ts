/** Sends one event that has no observer to a job, such as the request of a Retry. */

import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { jobMachine, jobStatus, restoreJob } from "#machines/job/machine.ts";
import type { CommonJobEvent } from "#machines/job/start.ts";
import {
  type JobMatrixEvent,
  jobMatrixMachine,
  jobMatrixStatus,
  restoreJobMatrix,
} from "#machines/job-matrix/machine.ts";
import { jobWorkflowMachine, jobWorkflowStatus, restoreJobWorkflow } from "#machines/job-workflow/machine.ts";
import { step } from "#machines/lib/settle.ts";
import { chainOf, type JobPlan } from "../plan.ts";

/** Sends an event to a job without a matrix, or to an instance. */
export function sendToJob(job: JobPlan, status: JobStatus, event: CommonJobEvent): JobStatus {
  return chainOf(job) === undefined
    ? jobWorkflowStatus(step(jobWorkflowMachine, restoreJobWorkflow(status), event).snapshot)
    : jobStatus(step(jobMachine, restoreJob(status), event).snapshot);
}

export const sendToMatrix = (status: JobStatus, event: JobMatrixEvent): JobStatus =>
  jobMatrixStatus(step(jobMatrixMachine, restoreJobMatrix(status), event).snapshot);
