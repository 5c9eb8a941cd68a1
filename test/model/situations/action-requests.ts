/** WorkflowActions with their runs. The observers and the real controllers are tested with the same objects. */

import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { JobStatus, StepStatus, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { WorkflowActionEvent } from "#machines/workflow-action/machine.ts";
import type { PartialJob } from "#machines/workflow-action/partial-jobs.ts";
import type { Skip } from "#machines/workflow-action/skip-rules.ts";
import { timestamp } from "#util/time.ts";
import { childWorkspace } from "#workflows/children/workspace.ts";
import { artifact as storedArtifact } from "../samples/samples.ts";
import {
  afterRepeat,
  approval,
  artifact,
  later,
  oneOutput,
  outputs,
  partialJob,
  request,
  rerun,
  resume,
  retry,
  reused,
  selectedJob,
  skip,
  stepFacts,
  stop,
} from "../samples/workflow-action.ts";

export const workflow: WorkflowSpec = {
  inputs: { region: { type: "string", default: "north" } },
  outputs: { region: { value: "${{ inputs.region }}" } },
  jobs: {
    a: {
      "runs-on": "bash",
      steps: [{ name: "ask", suspend: { approvers: { users: ["ann"] }, outputs: { ok: { default: "yes" } } } }],
    },
    make: {
      "runs-on": "bash",
      steps: [
        { name: "one", run: "true" },
        { name: "two", run: "true" },
        { name: "three", if: "always()", run: "true" },
      ],
    },
    use: {
      "runs-on": "bash",
      needs: ["make"],
      steps: [{ name: "one", run: "true", artifacts: [{ from: "jobs.make.artifacts.dist", path: "dist" }] }],
    },
  },
};

export interface RequestCase {
  readonly status: WorkflowRunStatus;
  readonly spec: Omit<WorkflowActionSpec, "workflowRef">;
  /** Replaces the default Workflow. */
  readonly workflow?: WorkflowSpec;
  readonly isNested?: true;
  readonly lostWorkflow?: true;
  /** A run named `later` has reused the run. It can be deleted by now. */
  readonly continuedBy?: "a live run" | "a deleted run";
  /** The job `make` has the objects of {@link shellIn}. */
  readonly hasShell?: true;
  /** The facts that must be reported after REQUEST_SEEN. A planned attempt has no later events by default. */
  readonly reports: readonly WorkflowActionEvent[];
  /** Absent if the action succeeds. */
  readonly rejection?: string;
}

export const ownerReferences = [
  { apiVersion: "kruntimes.io/v1alpha1", kind: "WorkflowRun", name: "top", uid: "top", controller: true },
];

/** Returns the workspace of the job `make`, and a session in it. */
export function shellIn(owner: WorkflowRun) {
  const child = childWorkspace({ owner, job: { id: "make", runsOn: "bash" }, jobAttempt: 1 });
  const { name, namespace } = child.metadata;
  const status = { phase: "Bound", runtime: "bash", boundPod: "p", boundPodUID: "u", path: "/workspace/w" } as const;
  const spec = { runtime: "bash", workspace: { name }, mode: { session: {} } };

  return {
    workspace: { ...child, metadata: { ...child.metadata, uid: "files" }, status },
    session: { metadata: { name: "shell", ...(namespace && { namespace }), uid: "shell" }, spec },
  };
}

export const requestSeen = ({ spec, status }: RequestCase): WorkflowActionEvent => ({
  ...request,
  verb: spec.action,
  phase: status.phase,
  runReason: status.reason,
});

const { now } = request;
const done = { phase: "Succeeded" } as const;
const jobs = { a: done, make: done, use: done };
const succeeded: WorkflowRunStatus = { phase: "Succeeded", jobs };
const failed: WorkflowRunStatus = { phase: "Failed", reason: "JobFailed", jobs: { ...jobs, a: { phase: "Failed" } } };
const running: WorkflowRunStatus = { phase: "Running", jobs };
const atGate: WorkflowRunStatus = {
  phase: "Running",
  jobs: { ...jobs, a: { phase: "Suspended", steps: [{ name: "ask", phase: "Suspended" }] } },
};
const waiting = ["a/ask"];
const requester = { username: "ann" };
const requests = [{ gate: "a/ask", request: "name=a/ask,startTime=", approvers: { users: ["ann"] } }];
const notApprover = "gate a/ask was not approved: bo is not an approver; the gate accepts only user ann";
const withInputs = { ...retry, setsInputs: true };
const noJobs = { ...rerun, jobIds: [] };
const newRegion = { ...rerun, changedInputs: ["region"], outputsUseChangedInputs: true };
const unknownOutput = 'gate a/ask does not expect the output "no": its outputs are ok';
const missingArtifact =
  'step "one" of job "use" needs artifact "dist" from job "make", which is not being retried and did not produce that artifact';
const badSelector = '"job" is not a valid selector term: use FIELD=VALUE or FIELD!=VALUE';
const badInput = 'spec.retry.inputs.zone: Workflow "ci" has no input "zone". Available inputs: region.';
/** Outputs that fill the status. */
const large = Object.fromEntries(Array.from({ length: 50 }, (_, n) => [`o${n}`, "é".repeat(8000)]));

const withExpired = (others: WorkflowRunStatus["jobs"]): WorkflowRunStatus => ({
  ...failed,
  completionTime: timestamp(now - 1000),
  // A run from the archive needs no Runs for its artifacts.
  restoredFrom: { uid: "old", originalUid: "old" },
  jobs: { ...others, make: { ...done, artifacts: { dist: { ...storedArtifact("dist", "r"), retentionSeconds: 1 } } } },
});
const repeatCommand = "krt workflow retry ci --job make";
const expiredFacts = { neededArtifacts: [{ ...artifact, produced: 1 }], reusedArtifacts: [reused], repeatCommand };
const expiredArtifact = `job "use" needs artifact "dist" from job "make", but the artifact has expired; to produce it again, run: ${repeatCommand}`;

/** A Skip in a run in which every job has failed. */
function skipping(facts: Partial<Skip>, rejection?: string, outputParameters = {}): RequestCase {
  const event = { ...skip, ...facts };
  const bad = { phase: "Failed" } as const;
  return {
    status: { phase: event.phase, jobs: { a: bad, make: bad, use: bad } },
    spec: { action: "Skip", skip: { nodeFieldSelector: event.selector, outputParameters } },
    ...(event.parent && { isNested: true }),
    ...(!event.hasWorkflow && { lostWorkflow: true }),
    reports: [event],
    ...(rejection && { rejection }),
  };
}

const jobWithSteps = (phase: JobStatus["phase"], ...phases: StepStatus["phase"][]): JobStatus => ({
  phase,
  steps: phases.map((phase, index) => ({ name: ["one", "two", "three"][index] ?? "", phase })),
});

/** A rejected Retry from the failed step. By default, the job `make` has failed in its second step. */
function fromFailedStep(
  why: string,
  facts: Partial<PartialJob>,
  statuses: Record<string, JobStatus> = {},
  planned: typeof rerun | typeof newRegion = rerun,
): RequestCase {
  const job = { ...partialJob, id: "make", steps: stepFacts, ...facts };
  return {
    status: { ...failed, jobs: { ...jobs, make: jobWithSteps("Failed", "Succeeded", "Failed"), ...statuses } },
    spec: { action: "Retry", retry: { fromFailedStep: true } },
    reports: [planned === newRegion ? withInputs : retry, { ...planned, jobIds: ["make", "use"], partialJobs: [job] }],
    rejection: `job "${job.id}" cannot continue from its failed step, because ${why}`,
  };
}

/** A rejected Skip that supplies a value for the job `use`. The gate of the failed job `a` was approved. */
function supplying(job: Skip["selected"][number], rejection: string): RequestCase {
  const gates = [{ name: "a/one", isApproved: true, hasOutputs: false }];
  const facts = {
    selector: `job=${job.id}`,
    selected: [{ ...job, declaredOutputs: ["no"] }],
    gates,
    outputs: oneOutput,
  };
  const producer = { "runs-on": "bash", outputs: { no: "0" }, steps: [{ run: "true" }] };
  return {
    ...skipping(facts, rejection, { no: "1" }),
    status: { ...failed, jobs: { ...jobs, a: jobWithSteps("Failed", "Succeeded"), make: { phase: "Failed" } } },
    workflow: {
      jobs: {
        a: { ...producer, steps: [{ name: "one", suspend: {} }] },
        make: { ...producer, needs: "a", if: "always() && needs.a.outputs.no == '0'" },
        use: { ...producer, needs: "make", env: { NO: "${{ needs.make.outputs.no }}" } },
      },
    },
  };
}

const script = { "runs-on": "bash", steps: [{ run: "true" }] };
const continuation = "WorkflowRun later (Pending) has already continued this run";
const deletedContinuation = "WorkflowRun later (no longer in the cluster) has already continued this run";
const invalidOutputs = 'job use has no output "no" (available outputs: none)';
const skippedArtifact =
  'step "one" of job "use" needs artifact "dist" from job "make", but a skipped job has no artifacts';

export const requestCases: Readonly<Record<string, RequestCase>> = {
  "a Skip": skipping({}),
  "a Skip in a nested run": skipping(
    { parent: "top" },
    "WorkflowRun ci was started by a job of WorkflowRun top; skip the calling job in the top-level run instead",
  ),
  "a Skip before the end": skipping(
    { phase: "Running" },
    "WorkflowRun ci has not ended; wait for it to finish, or stop it first",
  ),
  "a Skip without the saved Workflow": skipping(
    { hasWorkflow: false, selected: [] },
    "the saved copy of the Workflow for WorkflowRun ci no longer exists; create a new WorkflowRun",
  ),
  "a Skip with a blank selector": skipping(
    { selector: " ", selected: [] },
    "no job is selected; set spec.skip.nodeFieldSelector",
  ),
  "a Skip of a job and its dependent": skipping(
    { selector: "job!=a", selected: [selectedJob("make"), ...skip.selected] },
    "job use depends on another selected job, so it must run again; skip only the earlier job",
  ),
  "a Skip of a gate": skipping(
    {
      selector: "job=a",
      selected: [selectedJob("a")],
      gates: [{ name: "a/ask", isApproved: false, hasOutputs: true }],
    },
    "a Skip cannot pass gate a/ask, because the gate was not approved or has outputs",
  ),
  "a Skip with a value after the job's own gate": supplying(
    { ...selectedJob("a"), gateGuardsValues: true },
    "the approval of gate a/one does not cover the supplied values, and a skipped job cannot ask again; retry the job, or supply empty values",
  ),
  "a Skip of a job whose condition reads the answer of a gate": supplying(
    { ...selectedJob("make", "a"), afterRepeat: { ...afterRepeat, conditionUsesOutputs: true } },
    "job make cannot be skipped, because job a was undone or must ask for approval again, and the condition of make depends on the new outputs; retry the run instead",
  ),
  "a Skip with an undeclared output": skipping({ outputs: oneOutput }, invalidOutputs, { no: "1" }),
  "a Skip of a job whose artifact is needed": skipping(
    {
      selector: "job=make",
      selected: [selectedJob("make")],
      neededArtifacts: [{ ...artifact, isProducerSkipped: true }],
    },
    skippedArtifact,
  ),
  "a Stop": { status: atGate, spec: { action: "Stop" }, reports: [{ ...stop, waiting, matching: waiting }] },
  "a misspelled action": {
    status: running,
    spec: { action: "STOP" },
    reports: [],
    rejection: "this controller does not support the action STOP; did you mean Stop?",
  },
  "a Terminate after the end": {
    status: failed,
    spec: { action: "Terminate" },
    reports: [],
    rejection: "WorkflowRun ci has ended as Failed (JobFailed)",
  },
  "a Stop of another gate": {
    status: atGate,
    spec: { action: "Stop", stop: { nodeFieldSelector: "job=b" } },
    reports: [{ ...stop, selector: "job=b", waiting }],
    rejection: "no waiting gate matches job=b; waiting gates: a/ask",
  },
  "a Resume of a suspended run": {
    status: { phase: "Suspended", suspended: true, jobs },
    spec: { action: "Resume" },
    reports: [{ ...resume, phase: "Suspended", suspended: true }],
  },
  "a Resume of a gate": {
    status: atGate,
    spec: { action: "Resume", requester },
    reports: [{ ...resume, waiting, matching: waiting }, { ...approval, requests, requester }, outputs],
  },
  "a Resume by a user who is not an approver": {
    status: atGate,
    spec: { action: "Resume", requester: { username: "bo" } },
    reports: [
      { ...resume, waiting, matching: waiting },
      { ...approval, requests, requester: { username: "bo" } },
    ],
    rejection: notApprover,
  },
  "a Resume of a running run": {
    status: running,
    spec: { action: "Resume" },
    reports: [resume],
    rejection: "WorkflowRun ci is not suspended and has no waiting gate; it is running",
  },
  "a Resume of a gate that has ended": {
    status: running,
    spec: { action: "Resume", resume: { nodeFieldSelector: "job=a" } },
    reports: [{ ...resume, selector: "job=a" }],
    rejection: "no waiting gate matches job=a; no gates are waiting",
  },
  "a Resume with an undeclared output": {
    status: atGate,
    spec: { action: "Resume", resume: { nodeFieldSelector: "job=a", outputParameters: { no: "1" } }, requester },
    reports: [
      { ...resume, selector: "job=a", waiting, matching: waiting },
      { ...approval, selector: "job=a", requests, requester },
      { ...outputs, supplied: ["no"] },
    ],
    rejection: unknownOutput,
  },
  "a Retry": { status: failed, spec: { action: "Retry" }, reports: [retry, rerun] },
  "a Retry of another job keeps the job that a replacement has held back": {
    workflow: {
      jobs: {
        a: { "runs-on": "bash", steps: [{ run: "true" }] },
        make: { "runs-on": "bash", steps: [{ run: "true" }] },
        use: { "runs-on": "bash", needs: "make", if: "!cancelled()", steps: [{ run: "true" }] },
      },
    },
    status: {
      ...failed,
      jobs: {
        a: { phase: "Failed" },
        make: { phase: "Cancelled", reason: "Superseded" },
        use: { phase: "Skipped", reason: "ConditionNotMet" },
      },
    },
    spec: { action: "Retry", retry: { nodeFieldSelector: "job=a" } },
    reports: [
      { ...retry, selector: "job=a" },
      { ...rerun, selector: "job=a" },
    ],
  },
  "a Retry of a run that was continued": {
    status: failed,
    spec: { action: "Retry" },
    continuedBy: "a live run",
    reports: [retry, rerun, { ...later, continuation }],
    rejection: `${continuation}, so its work could be done twice; to continue anyway, set ignoreContinuation`,
  },
  "a Retry of a run whose continuation was deleted": {
    status: failed,
    spec: { action: "Retry" },
    continuedBy: "a deleted run",
    reports: [retry, rerun, { ...later, continuation: deletedContinuation }],
    rejection: `${deletedContinuation}, so its work could be done twice; to continue anyway, set ignoreContinuation`,
  },
  "a Retry that needs work after which a cleanup job has run": {
    status: failed,
    spec: { action: "Retry" },
    workflow: {
      jobs: { make: script, a: { ...script, needs: "make" }, use: { ...script, needs: "a", if: "always()" } },
    },
    reports: [
      retry,
      { ...rerun, jobIds: ["a", "use"] },
      { ...later, possiblyUndone: [{ job: "make", cleanup: "use" }] },
    ],
    rejection:
      "the work of make would be kept, but cleanup in use has already run and may have undone it; run all jobs again, or set ignoreCleanup if nothing was undone",
  },
  "a Retry of a successful job": {
    status: succeeded,
    spec: { action: "Retry", retry: { nodeFieldSelector: "job=a", restartSuccessful: true } },
    reports: [
      { ...retry, phase: "Succeeded", selector: "job=a", restartSuccessful: true },
      { ...rerun, selector: "job=a", restartSuccessful: true },
    ],
  },
  "a Retry that changes only an output": {
    status: { ...failed, jobs },
    spec: { action: "Retry", retry: { inputs: { region: "south" } } },
    reports: [withInputs, { ...newRegion, jobIds: [] }],
  },
  "a Retry with another input after success": {
    status: succeeded,
    spec: { action: "Retry", retry: { inputs: { region: "south" } } },
    reports: [
      { ...withInputs, phase: "Succeeded" },
      { ...newRegion, jobIds: [] },
    ],
  },
  "a Retry of a nested run": {
    status: failed,
    isNested: true,
    spec: { action: "Retry" },
    reports: [{ ...retry, parent: "top" }, rerun],
    rejection: "WorkflowRun ci was started by a job of WorkflowRun top; retry the parent instead",
  },
  "a Retry before the end": {
    status: running,
    spec: { action: "Retry" },
    reports: [{ ...retry, phase: "Running" }, noJobs],
    rejection: "WorkflowRun ci has not ended; wait for it to finish, or stop it first",
  },
  "a Retry after success": {
    status: succeeded,
    spec: { action: "Retry" },
    reports: [{ ...retry, phase: "Succeeded" }, noJobs],
    rejection: "WorkflowRun ci has succeeded; to rerun jobs, set restartSuccessful and nodeFieldSelector",
  },
  "a Retry of a run that never started": {
    status: { phase: "Failed" },
    lostWorkflow: true,
    spec: { action: "Retry" },
    reports: [{ ...retry, hasJobs: false, hasWorkflow: false }],
    rejection: "WorkflowRun ci never started; create a new WorkflowRun",
  },
  "a Retry of a run that was stopped before its jobs were planned": {
    status: { phase: "Failed", reason: "Stopped" },
    spec: { action: "Retry", retry: { nodeFieldSelector: "job=a" } },
    reports: [
      { ...retry, selector: "job=a", hasJobs: false },
      { ...rerun, selector: "job=a" },
    ],
    rejection: "WorkflowRun ci never started; create a new WorkflowRun",
  },
  "a Retry without the saved Workflow": {
    status: failed,
    lostWorkflow: true,
    spec: { action: "Retry" },
    reports: [{ ...retry, hasWorkflow: false }],
    rejection: "the saved copy of the Workflow for WorkflowRun ci no longer exists; create a new WorkflowRun",
  },
  "a Retry with an invalid selector": {
    status: failed,
    spec: { action: "Retry", retry: { nodeFieldSelector: "job" } },
    reports: [
      { ...retry, selector: "job" },
      { type: "SELECTOR_INVALID", message: badSelector, now },
    ],
    rejection: badSelector,
  },
  "a Retry with an undeclared input": {
    status: failed,
    spec: { action: "Retry", retry: { inputs: { zone: "1" } } },
    reports: [withInputs, { type: "INPUTS_INVALID", message: badInput, now }],
    rejection: badInput,
  },
  "a Retry without a failed job": {
    status: { ...failed, jobs },
    spec: { action: "Retry" },
    reports: [retry, noJobs],
    rejection:
      "every job of WorkflowRun ci succeeded or does not need to run, and no job uses a changed input; to rerun some of them, set restartSuccessful and nodeFieldSelector",
  },
  "a Retry without an artifact": {
    status: { ...failed, jobs: { ...jobs, use: { phase: "Failed" } } },
    spec: { action: "Retry" },
    reports: [retry, { ...rerun, jobIds: ["use"], neededArtifacts: [artifact] }],
    rejection: missingArtifact,
  },
  "a Retry with an expired artifact": {
    status: withExpired({ a: done, use: { phase: "Failed" } }),
    spec: { action: "Retry" },
    reports: [retry, { ...rerun, jobIds: ["use"], ...expiredFacts }],
    rejection: expiredArtifact,
  },
  "a Skip with an expired artifact": {
    ...skipping({ selector: "job=a", selected: [selectedJob("a")], ...expiredFacts }, expiredArtifact),
    status: withExpired({ a: { phase: "Failed" }, use: { phase: "Skipped", reason: "NeedsNotSucceeded" } }),
    workflow: {
      jobs: {
        ...workflow.jobs,
        a: { "runs-on": "bash", steps: [{ run: "true" }] },
        use: { ...workflow.jobs?.use, needs: ["a", "make"] },
      },
    },
  },
  "a Retry from the failed step without a workspace": fromFailedStep("its workspace no longer exists", {}),
  "a Retry from the failed step while a shell is open": {
    ...fromFailedStep(
      "session shell is open in its workspace; exit that shell, or run: krt session close --now shell",
      {
        steps: { ...stepFacts, workspace: { mode: "RuntimePodLocal", phase: "Bound" }, openSession: "shell" },
      },
    ),
    hasShell: true,
  },
  "a Retry from the failed step with another input": {
    ...fromFailedStep("the Retry changes an input", { hasChangedInputs: true }, {}, newRegion),
    spec: { action: "Retry", retry: { fromFailedStep: true, inputs: { region: "south" } } },
  },
  "a Retry from the failed step of a job whose dependency failed": fromFailedStep(
    'it needs job "make", which runs again',
    { id: "use", reopenedNeed: "make" },
    { make: { phase: "Failed" }, use: jobWithSteps("Failed", "Succeeded") },
  ),
  "a Retry from the failed step after a cleanup step": fromFailedStep(
    'step "three" ran after it, and may have undone earlier steps; also, its workspace no longer exists',
    { steps: { ...stepFacts, laterSteps: ["three"] } },
    { make: jobWithSteps("Failed", "Succeeded", "Failed", "Succeeded") },
  ),
  "a Retry from the failed step after a cleanup job": {
    ...fromFailedStep(
      'the cleanup job "use" has run, and may have undone earlier steps; also, its workspace no longer exists',
      { cleanupJob: "use" },
    ),
    workflow: { jobs: { ...workflow.jobs, use: { ...workflow.jobs.use, if: "always()" } } },
  },
  "a Retry from the failed step after a Stop": fromFailedStep(
    'it was stopped or timed out, which may have changed the condition of step "three"',
    { steps: { ...stepFacts, conditionalStep: "three" } },
    { make: jobWithSteps("Cancelled", "Succeeded", "Succeeded", "Succeeded") },
  ),
  "a Retry with inputs for a full status": {
    status: {
      ...failed,
      jobs: { ...failed.jobs, make: done, use: done },
      outputs: large,
    },
    spec: { action: "Retry", retry: { inputs: { region: "south" } } },
    reports: [withInputs, { ...newRegion, freeBytes: 0 }],
    rejection:
      "these inputs would make the status of WorkflowRun ci too large; pass long values as artifacts, or use fewer matrix instances",
  },
};
