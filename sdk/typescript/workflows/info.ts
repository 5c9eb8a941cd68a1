/** Converts a WorkflowRun to the view that the SDK returns. */

import { isFromArchive } from "#api/archive/api.ts";
import type { JobInfo, ReuseInfo, StepInfo, WorkflowRunInfo } from "#api/gateway/workflows.ts";
import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type { JobStatus, StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { shownJobs } from "#api/workflows/shown-jobs.ts";
import { artifactsOfWorkflowRun } from "#sdk/artifacts/artifact-refs.ts";
import { pick } from "#sdk/pick.ts";
import { gateSelector } from "#sdk/workflows/gate-selector.ts";

const stepOf = (step: StepStatus): StepInfo => ({
  ...pick(step, "name", "phase", "reason", "message", "exitCode"),
  outputs: step.outputs ?? {},
});

const jobOf = ({ attempt = 1, outputs = {}, steps = [], workflowRunName, ...job }: JobStatus): JobInfo => ({
  ...pick(job, "phase", "reason", "message"),
  attempt,
  outputs,
  steps: steps.map(stepOf),
  ...(workflowRunName !== undefined && { workflowRun: workflowRunName }),
  ...(job.origin !== undefined && { keptFrom: job.origin.name }),
});

const planOf = ({ name, changedFiles = [], jobs = [] }: ReuseStatus): ReuseInfo => ({
  name,
  changedFiles,
  jobs: jobs.map((job) => ({ changes: [], ...job })),
});

export function workflowRunInfoOf(run: WorkflowRun): WorkflowRunInfo {
  const { name, namespace = "", labels = {} } = run.metadata;
  const { phase, outputs = {}, jobs = {}, ...status } = run.status ?? { phase: "Pending" };
  return {
    name,
    namespace,
    uid: run.metadata.uid,
    fromArchive: isFromArchive(run),
    labels,
    phase,
    done: hasEnded(phase),
    succeeded: phase === "Succeeded",
    ...pick(status, "reason", "message", "startTime", "completionTime"),
    outputs,
    jobs: Object.fromEntries(Object.entries(shownJobs(run.status)).map(([id, job]) => [id, jobOf(job)])),
    ...(run.status?.jobDetails !== undefined && { jobsIncomplete: true }),
    ...(run.status?.reuse?.jobs !== undefined && { reuse: planOf(run.status.reuse) }),
    gates: Object.entries(jobs).flatMap(([job, { steps = [] }]) =>
      steps
        .filter((step) => step.phase === "Suspended" && step.reason === "WaitsForResume")
        .map((step) => ({
          workflowRun: name,
          name: `${job}/${step.name}`,
          job,
          step: step.name,
          selector: gateSelector(job, step),
          ...pick(step, "message"),
        })),
    ),
    artifacts: artifactsOfWorkflowRun(run).map(({ job = "", name, ref }) => ({
      job,
      name,
      ...pick(ref, "type", "sizeBytes", "digest"),
    })),
  };
}

/**
 * A workflow that you ran with `check: true` finished without succeeding.
 *
 * What to do: find the failed job in `run.jobs`, and read the log with `workflowRunLogs`.
 */
export class WorkflowFailedError extends Error {
  override readonly name = "WorkflowFailedError";
  /** The finished WorkflowRun. */
  readonly run: WorkflowRunInfo;

  constructor(run: WorkflowRunInfo) {
    const { name, reason = "no reason given", message = "check its log for details" } = run;
    super(`WorkflowRun ${name} failed (${reason}): ${message}`);
    this.run = run;
  }
}
