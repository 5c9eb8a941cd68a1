import { expect, test } from "vitest";
import type { JobStatus, StepStatus } from "#api/kinds/workflow-run.ts";
import { type JobMatrixEvent, jobMatrixMachine, jobMatrixStatus, restoreJobMatrix } from "../job-matrix/machine.ts";
import {
  type JobWorkflowEvent,
  jobWorkflowMachine,
  jobWorkflowStatus,
  restoreJobWorkflow,
} from "../job-workflow/machine.ts";
import { step } from "../lib/settle.ts";
import { newStep } from "../step/machine.ts";
import {
  restoreStepAction,
  type StepActionEvent,
  stepActionMachine,
  stepActionStatus,
} from "../step-action/machine.ts";

const now = Date.parse("2026-07-06T12:00:00Z");
const time = "2026-07-06T12:00:00.000000Z";
const message = "text for people";

const sendToMatrix = (...events: JobMatrixEvent[]): JobStatus =>
  jobMatrixStatus(
    events.reduce((snapshot, event) => step(jobMatrixMachine, snapshot, event).snapshot, restoreJobMatrix(undefined)),
  );

const sendToCall = (status: JobStatus | undefined, ...events: JobWorkflowEvent[]): JobStatus =>
  jobWorkflowStatus(
    events.reduce((snapshot, event) => step(jobWorkflowMachine, snapshot, event).snapshot, restoreJobWorkflow(status)),
  );

const sendToAction = (...events: StepActionEvent[]): StepStatus =>
  stepActionStatus(
    events.reduce(
      (snapshot, event) => step(stepActionMachine, snapshot, event).snapshot,
      restoreStepAction(newStep("use")),
    ),
  );

test("a matrix job reports its number of instances and ends with their merged outputs", () => {
  expect(
    sendToMatrix(
      { type: "MATRIX_RESOLVED", instances: 3, now },
      { type: "INSTANCES_SEEN", instances: [], outputs: { v: "1" }, now },
    ),
  ).toEqual({ phase: "Succeeded", instances: 3, startTime: time, completionTime: time, outputs: { v: "1" } });
});

const called = sendToCall(undefined, { type: "INPUTS_RESOLVED", now }, { type: "DUE", workflowRunName: "w1", now });

test("a failed called Workflow is retried as a new attempt, and the previous attempt is recorded", () => {
  const renamed = sendToCall(called, {
    type: "CHILD_FAILED",
    reason: "JobFailed",
    message,
    retry: { attempts: 2, backoffMs: 0 },
    now,
  });
  expect(renamed).toMatchObject({ phase: "Queued", attempt: 2, attempts: [{ number: 1, reason: "JobFailed" }] });
  expect(renamed).not.toHaveProperty("workflowRunName");
});

test("a child WorkflowRun that was observed and is now missing counts as deleted", () => {
  const observed = sendToCall(called, { type: "CHILD_SEEN", startTime: time });
  expect(sendToCall(observed, { type: "CHILD_MISSING", now })).toMatchObject({
    phase: "Failed",
    reason: "ChildDeleted",
  });
  expect(sendToCall(called, { type: "CHILD_MISSING", now })).toEqual(called);
});

test("an Action that times out stops its running step and then fails", () => {
  const start: StepActionEvent = { type: "DUE", steps: ["a", "b"], now };
  const active: StepActionEvent = { type: "STEPS", steps: [{ ...newStep("a"), phase: "Running" }, newStep("b")] };
  const timeOut: StepActionEvent = { type: "TIME_OUT", message, now };
  expect(sendToAction(start, active, timeOut)).toMatchObject({ phase: "Stopping", reason: "Timeout" });
  const workspaceLost: StepActionEvent = {
    type: "STEPS",
    steps: [{ ...newStep("a"), phase: "Cancelled", reason: "Cancelled", completionTime: time }, newStep("b")],
  };
  const ended = sendToAction(start, active, timeOut, workspaceLost, { type: "STEPS_ENDED", now });
  expect(ended).toMatchObject({ phase: "Failed", reason: "Timeout", message });
  expect(ended.steps?.map(({ phase }) => phase)).toEqual(["Cancelled", "Skipped"]);
});
