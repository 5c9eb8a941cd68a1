/**
 * The state of a job is derived from its steps, and the state of a workflow from its jobs. The derivation produces the
 * event for the parent's statechart, so a parent cannot contradict its members.
 */
import type { JobStatus, StepStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import type { FailureCause } from "#api/runs/spec.ts";
import type { Reason } from "#api/status/reasons.ts";
import { hasEnded } from "#api/workflows/phases.ts";

/** Whether a step or job is running, suspended or still stopping. */
export function isActive(member: { readonly phase: StepStatus["phase"] | JobStatus["phase"] }): boolean {
  return member.phase === "Running" || member.phase === "Suspended" || member.phase === "Stopping";
}

/** Whether a step or job was cancelled, or failed without `continue-on-error`. */
export function isUnsuccessful(member: Pick<StepStatus | JobStatus, "phase" | "continued">): boolean {
  return member.phase === "Cancelled" || (member.phase === "Failed" && member.continued !== true);
}

/** Whether a job was cancelled because it, or work in it, lost its place in a concurrency group. */
export const wasReplaced = (job: Pick<JobStatus, "phase" | "reason"> | undefined): boolean =>
  job?.phase === "Cancelled" && job.reason === "Superseded";

/** The reasons for which a job is skipped although it was meant to run. */
const skippedByStop: readonly (string | undefined)[] = [
  "TimedOut",
  "Stopped",
  "Terminated",
  "InstanceFailed",
] satisfies Reason[];

/**
 * Whether a job keeps its matrix and its run from succeeding. A job that a stop skipped counts too, because a Retry of
 * other jobs can remove the cause of the stop.
 */
export function failsRun(job: JobStatus): boolean {
  return isUnsuccessful(job) || (job.phase === "Skipped" && skippedByStop.includes(job.reason));
}

/** The combined outcome of a group's members. It is `Open` while any member is active or has yet to start. */
export type Sum = "Open" | "Succeeded" | "Failed";

/**
 * Combines the outcomes of steps once all have ended. After a failed step, cleanup steps still run, and the other steps
 * are skipped by their conditions.
 */
export function sumOfSteps(steps: readonly StepStatus[]): Sum {
  return sum(steps, isUnsuccessful);
}

/** Jobs are independent. The run continues after one job fails, so all jobs must have finished. */
export function sumOfJobs(jobs: readonly JobStatus[]): Sum {
  return sum(jobs, failsRun);
}

function sum<Member extends StepStatus | JobStatus>(
  members: readonly Member[],
  fails: (member: Member) => boolean,
): Sum {
  if (!members.every((member) => hasEnded(member.phase))) return "Open";
  return members.some(fails) ? "Failed" : "Succeeded";
}

/** Whether no step is active and another step may still start, which requires the job's workspace. */
export function hasStepToStart(steps: readonly StepStatus[]): boolean {
  return !steps.some(isActive) && steps.some((step) => step.phase === "Waiting");
}

/**
 * Returns whether no step that could have left files has ended. A step that never had a Run, such as a gate, leaves no
 * files.
 */
export function noStepEnded(steps: readonly Pick<StepStatus, "phase" | "steps" | "runName">[]): boolean {
  return steps.every((step) => (step.runName === undefined || !hasEnded(step.phase)) && noStepEnded(step.steps ?? []));
}

/** The failures of a job or step that result from a decision, or from a missing approval. */
const interruptions: readonly (string | undefined)[] = [
  "GateStopped",
  "ApprovalTimedOut",
  "SubmitterUnknown",
  "Cancelled",
  "ChildDeleted",
] satisfies Reason[];

/**
 * Whether a job or step, or any work in it, was rejected, stopped or replaced. No `retry` setting repeats such work.
 */
export function wasInterrupted(work: Partial<Pick<JobStatus, "phase" | "reason" | "noRetry" | "steps">>): boolean {
  const { phase, reason, noRetry = false, steps = [] } = work;
  return (
    noRetry ||
    reason === "Superseded" ||
    (phase === "Failed" && interruptions.includes(reason)) ||
    steps.some(wasInterrupted)
  );
}

/**
 * Returns the first failure in a job or step. If its steps were only cancelled or skipped, its own reason is the cause.
 */
export function firstFailure({ reason, exitCode, steps = [] }: FailureCause & Pick<JobStatus, "steps">): FailureCause {
  const unsuccessful = steps.find(isUnsuccessful);
  return unsuccessful?.phase === "Failed" ? firstFailure(unsuccessful) : { reason, exitCode };
}

type StoppingRun = Pick<WorkflowRunStatus, "reason" | "jobs">;

/** Returns whether a stopping run has cleanup jobs that were not asked to stop, and are running or will run. */
export function hasCleanupJobs({ reason, jobs = {} }: StoppingRun): boolean {
  // A matrix job stays Running while its instances are stopping, so only the instances count.
  const members = Object.values(jobs).filter(({ instances }) => instances === undefined);
  return reason !== "Terminated" && members.some(({ phase }) => !hasEnded(phase) && phase !== "Stopping");
}

/**
 * Returns whether a stopped run, or a Workflow that it called, can have cleanup jobs. Only a timeout limits their time.
 */
export function hasUnlimitedCleanup(run: StoppingRun): boolean {
  const isCalling = ({ phase, workflowRunName }: JobStatus) => phase === "Stopping" && workflowRunName !== undefined;
  return run.reason === "Stopped" && (hasCleanupJobs(run) || Object.values(run.jobs ?? {}).some(isCalling));
}

/** Returns the number of finished jobs out of all jobs, for `status.progress`. A matrix job counts as its instances. */
export function progressOf(jobs: Readonly<Record<string, JobStatus>>): string {
  const leafJobs = Object.values(jobs).filter((job) => job.instances === undefined);
  return `${leafJobs.filter((job) => hasEnded(job.phase)).length}/${leafJobs.length}`;
}
