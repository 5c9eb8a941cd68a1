import type { AnyMachineSnapshot } from "xstate";
import { type JobWorkflowEvent, type JobWorkflowSnapshot, restoreJobWorkflow } from "#machines/job-workflow/machine.ts";
import { maxCollisions } from "#machines/step/status.ts";
import { at, bucket, type Samples, type Walk } from "./samples.ts";
import { commonJobSamples, queueSamples } from "./turns.ts";

const message = "text for people";
const retry = { attempts: 2, backoffMs: 1000 };
const workflowRunName = "ci-build-1a2b3c4d";

const samples: Samples<JobWorkflowEvent> = {
  ...commonJobSamples,
  ...queueSamples,
  INPUTS_RESOLVED: [{ type: "INPUTS_RESOLVED", now: at(1) }],
  RUNTIME_MISSING: [{ type: "RUNTIME_MISSING", message }],
  DUE: [
    { type: "DUE", workflowRunName, now: at(2) },
    { type: "DUE", workflowRunName, startTime: "2025-07-06T12:00:02.000000Z", now: at(2) },
  ],
  CHILD_SEEN: [
    { type: "CHILD_SEEN", startTime: "2025-07-06T12:00:03.000000Z" },
    { type: "CHILD_SEEN", startTime: "2025-07-06T12:00:03.000000Z", wait: { reason: "RuntimeNotFound", message } },
  ],
  CHILD_SUCCEEDED: [
    { type: "CHILD_SUCCEEDED", now: at(9) },
    { type: "CHILD_SUCCEEDED", outputs: { version: "1" }, now: at(9) },
  ],
  CHILD_FAILED: [
    { type: "CHILD_FAILED", reason: "JobFailed", message, retry, now: at(9) },
    { type: "CHILD_FAILED", reason: "JobFailed", message, retry, isEnding: true, now: at(9) },
    { type: "CHILD_FAILED", reason: "JobFailed", message, retry, noRetry: true, now: at(9) },
    { type: "CHILD_FAILED", outputs: { tests: "failed" }, reason: "JobFailed", message, now: at(9) },
    { type: "CHILD_FAILED", reason: "JobFailed", message, continued: true, now: at(9) },
    { type: "CHILD_FAILED", reason: "JobFailed", message, retry, wasReplaced: true, continued: true, now: at(9) },
  ],
  CHILD_ENDED: [{ type: "CHILD_ENDED", outputs: { tests: "failed" }, now: at(12) }],
  CHILD_MISSING: [{ type: "CHILD_MISSING", now: at(9) }],
  NAME_TAKEN: [{ type: "NAME_TAKEN", workflowRunName: "ci-build-5e6f7a8b", message, now: at(3) }],
  CHILD_REFUSED: [{ type: "CHILD_REFUSED", message, now: at(3) }],
};

export const jobWorkflowWalk: Walk = {
  samples,
  starts: [
    restoreJobWorkflow({ phase: "Running", attempt: 1, collision: maxCollisions, matrix: { n: 1 }, workflowRunName }),
  ],
  minimumPaths: 491,
  essence: (snapshot: AnyMachineSnapshot) => {
    const { value, context } = snapshot as JobWorkflowSnapshot;
    const { startTime, collision, continued, workflowRunName: name, reason, attempt = 1, opened } = context.status;
    return [
      value,
      startTime !== undefined,
      bucket(collision, maxCollisions),
      continued,
      value === "Stopping" && context.status.noRetry,
      name !== undefined,
      reason === "RuntimeNotFound",
      attempt - (opened?.attempt ?? 1),
      attempt > 1,
    ];
  },
};
