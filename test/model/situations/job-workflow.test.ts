import { expect } from "vitest";
import type { JobStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { JobContext } from "#controllers/workflow-run/job/context.ts";
import { jobWorkflowObservers } from "#controllers/workflow-run/job/observe-call.ts";
import { type JobWorkflowEvent, jobWorkflowMachine } from "#machines/job-workflow/machine.ts";
import { timestamp } from "#util/time.ts";
import { childWorkflowRunNameOf } from "#workflows/children/workflow-run.ts";
import {
  cancel,
  groupCases,
  instanceCases,
  queuedCases,
  satisfied,
  sentByRetry,
  slotsSeen,
  waitingCases,
} from "./job-cases.ts";
import {
  containing,
  inPhases,
  invalid,
  jobContextOf,
  now,
  type Objects,
  owner,
  planWith,
  terminatedRun,
} from "./job-objects.ts";
import { observerSituations, testObservers } from "./situations.ts";

const build = { uses: "inner" };
const plan = planWith(build);
const retrying = planWith({ ...build, retry: { attempts: 2 }, "continue-on-error": true });
const batch = {
  plan: planWith({ "runs-on": "none", batch: { completions: 1, run: "true" } }),
  observed: { runtimeOf: () => undefined },
};
const resolved = { type: "INPUTS_RESOLVED", now } as const;
const missing = { type: "CHILD_MISSING", now } as const;
const startTime = timestamp(now - 5000);
const outputs = { version: "1" };

const phases = inPhases<JobStatus, Objects, JobWorkflowEvent, JobContext>;
const nameOf = ({ attempt = 1, collision = 0 }: JobStatus, more = 0) =>
  childWorkflowRunNameOf({ owner, job: "build", jobAttempt: attempt, collision: collision + more });

function child({ workflowRunName: name = "" }: JobStatus, status: WorkflowRunStatus, ageMs = 999): Objects {
  const object = { metadata: { name, uid: "child", creationTimestamp: startTime }, spec: {}, status };
  return {
    plan,
    observed: {
      children: new Map([[name, { kind: "owned", object }]]),
      firstSeenTimes: new Map([["child", now - ageMs]]),
    },
  };
}

testObservers("job-workflow", {
  inputs: observerSituations(jobWorkflowMachine, jobWorkflowObservers, {
    ...phases(["Waiting"], jobContextOf, {
      ...waitingCases(build, resolved),
      ...instanceCases(build, resolved),
      ...groupCases(build, resolved),
      "the Runtime is missing": [batch, ...satisfied, resolved],
      "an input is invalid": [
        { plan: planWith({ ...build, with: { x: invalid } }) },
        ...satisfied,
        resolved,
        { type: "CANNOT_START", reason: "ExpressionFailed", message: containing('with "x"'), now },
      ],
    }),
    ...phases(["Queued"], jobContextOf, {
      ...queuedCases(build, (status) => ({ type: "DUE" as const, workflowRunName: nameOf(status), now })),
      "the Runtime is missing": (status) => [
        batch,
        slotsSeen(status),
        { type: "RUNTIME_MISSING", message: "Runtime none does not exist" },
        { type: "DUE", batchName: nameOf(status), now },
      ],
    }),
    "a Retry has kept the child"(fields) {
      if (fields.phase !== "Queued" || fields.nextAttemptTime !== undefined) return undefined;

      const opened = { runAttempt: 2, attempt: fields.attempt ?? 1, call: { name: "kept", rootAttempt: 2 } };
      const status: JobStatus = { ...fields, phase: "Queued", opened };
      return {
        observed: jobContextOf(status, child({ ...status, workflowRunName: "kept" }, { phase: "Failed" })),
        reports: [slotsSeen(status), { type: "DUE" as const, workflowRunName: "kept", startTime: timestamp(now), now }],
      };
    },
    ...phases(["Running", "Stopping"], jobContextOf, {
      "the child was just requested": [{ plan, stored: undefined }],
      "the child is missing": [{ plan }, missing],
      "the run is ending": [{ plan, ...terminatedRun }, missing, cancel],
      "the child is rejected": ({ workflowRunName = "" }) => [
        { plan, observed: { rejections: new Map([[workflowRunName, "no quota"]]) } },
        missing,
        { type: "CHILD_REFUSED", message: "no quota", now },
      ],
      "the name is taken": (status) => [
        { plan, observed: { children: new Map([[status.workflowRunName ?? "", { kind: "foreign" }]]) } },
        missing,
        { type: "NAME_TAKEN", workflowRunName: nameOf(status, 1), message: containing("a WorkflowRun named"), now },
      ],
      "the child is new": (status) => [child(status, { phase: "Running" })],
      "the child is a second old": (status) => [
        child(status, { phase: "Running" }, 1000),
        { type: "CHILD_SEEN", startTime },
      ],
      "the child waits for its turn": (status) => [
        child(status, { phase: "Running", waiting: { reason: "WaitsForGroup", message: "why" } }, 1000),
        { type: "CHILD_SEEN", startTime },
      ],
      "a job of the child cannot start": (status) => [
        child(status, { phase: "Running", waiting: { reason: "Unschedulable", message: "why" } }, 1000),
        { type: "CHILD_SEEN", startTime, wait: { reason: "Unschedulable", message: containing(", why") } },
      ],
      "the child succeeded": (status) => [
        child(status, { phase: "Succeeded", outputs, startTime }),
        { type: "CHILD_SUCCEEDED", outputs, startTime, now },
        { type: "CHILD_ENDED", outputs, startTime, now },
      ],
      "the outputs do not fit": (status) => [
        { ...child(status, { phase: "Succeeded", outputs }), bytesLeft: 260 },
        { type: "CHILD_FAILED", reason: "JobFailed", message: containing("the outputs of WorkflowRun"), now },
        { type: "CHILD_ENDED", now },
      ],
      ...Object.fromEntries(
        [{ reason: "Stopped", replaced: true }, { reason: "Superseded" }].map((cause) => [
          `the child was replaced, and ended as ${cause.reason}`,
          (status: JobStatus) => [
            child(status, { phase: "Failed", ...cause }),
            { type: "CHILD_FAILED", reason: expect.any(String), message: expect.any(String), wasReplaced: true, now },
            { type: "CHILD_ENDED", now },
          ],
        ]),
      ),
      "the child was replaced after a job had failed": (status) => [
        child(status, { phase: "Failed", reason: "Stopped", replaced: true, jobs: { inner: { phase: "Failed" } } }),
        { type: "CHILD_FAILED", reason: "JobFailed", message: containing("did not succeed"), now },
        { type: "CHILD_ENDED", now },
      ],
      "the child of a job with retry failed": (status) => [
        { ...child(status, { phase: "Failed", reason: "WorkspaceLost" }), plan: retrying },
        {
          type: "CHILD_FAILED",
          reason: "WorkspaceLost",
          message: containing("did not succeed"),
          continued: true,
          retry: expect.objectContaining({ attempts: 2 }),
          isEnding: false,
          now,
        },
        { type: "CHILD_ENDED", now },
      ],
    }),
  }),
  sentBy: sentByRetry,
  impossible: { "a job's own retry creates a new child": /CHILD_FAILED 2; Queued DUE 1; / },
});
