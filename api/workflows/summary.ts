/**
 * The short summaries of a WorkflowRun that lists show. The controller stores them, because a printer column cannot
 * compute them.
 */

import { withoutUndefined } from "#util/json.ts";
import type { JobStatus, StepStatus, WorkflowRunStatus } from "../kinds/workflow-run.ts";
import { needsAction } from "../status/action-required.ts";
import type { Reason } from "../status/reasons.ts";
import { hasEnded } from "./phases.ts";
import { countedJobs } from "./shown-jobs.ts";

type Fields = Omit<WorkflowRunStatus, "phase">;

/** A job that had not started when its run was stopped is `Skipped`, with the reason of the run. */
const wasCancelled = ({ phase, reason = "" }: JobStatus): boolean =>
  phase === "Cancelled" || (phase === "Skipped" && ["Stopped", "Terminated", "TimedOut"].includes(reason));

const isRejectedGate = ({ reason, continued }: StepStatus): boolean => reason === "GateStopped" && !continued;

/** A call has no steps, but its message ends with the reason and the location of the innermost cause. */
const rejectedInCall = /\(GateStopped in step [^\n]*\)$/;

/** Whether a job failed because someone rejected its gate, or a gate of the Workflow that it calls. */
export const isRejectedJob = ({ phase, steps = [], workflowRunName, message = "" }: JobStatus): boolean =>
  phase === "Failed" && (steps.some(isRejectedGate) || (workflowRunName !== undefined && rejectedInCall.test(message)));

/** Whether rejections are the only failures of a run. Lists have only the counts of a run, and not its jobs. */
export function isRejectedRun(status: Fields = {}): boolean {
  const counts = storedJobCountsOf(status) ?? "";
  return status.reason === "JobFailed" && counts.includes("rejected") && !counts.includes("failed");
}

/** Returns `status.jobResults`, such as `1/4, 3 failed`. A matrix job counts as its instances. */
function jobResultsOf(jobs: Readonly<Record<string, JobStatus>>): string | undefined {
  const leafJobs = Object.values(jobs).filter(({ instances }) => instances === undefined);
  const failedJobs = leafJobs.filter(({ phase, continued }) => phase === "Failed" && !continued);
  const rejected = failedJobs.filter(isRejectedJob).length;
  const failed = failedJobs.length - rejected;
  const cancelled = leafJobs.filter(wasCancelled).length;
  if (failed + rejected + cancelled === 0) return undefined;

  const succeeded = leafJobs.filter(
    ({ phase, continued }) => phase === "Succeeded" || (phase === "Failed" && continued),
  );
  const counts = [
    `${succeeded.length}/${leafJobs.length}`,
    failed && `${failed} failed`,
    rejected && `${rejected} rejected`,
    cancelled && `${cancelled} cancelled`,
  ];
  return counts.filter(Boolean).join(", ");
}

/** Returns `status.jobCounts`, such as `5/7, 2 skipped`. A job that the run has left out does not count as skipped. */
function countsWithSkipsOf(jobs: Readonly<Record<string, JobStatus>>): string | undefined {
  const leafJobs = Object.values(jobs).filter(({ instances }) => instances === undefined);
  const skipped = leafJobs.filter(wasSkipped).length;
  if (skipped === 0) return undefined;

  const finished = leafJobs.filter(({ phase }) => hasEnded(phase)).length;
  return `${jobResultsOf(jobs) ?? `${finished - skipped}/${leafJobs.length}`}, ${skipped} skipped`;
}

/** Computes the counts that add to `status.progress`. */
export function countJobs(status: Fields): Pick<Fields, "jobResults" | "jobCounts"> {
  const jobs = countedJobs(status);
  return withoutUndefined({ jobResults: jobResultsOf(jobs), jobCounts: countsWithSkipsOf(jobs) });
}

/**
 * Reads stored data: adds `jobResults` and `jobCounts`, which are missing before releases 0.2.0 and 0.5.0. A summarized
 * status does not list all jobs, so it gets no counts.
 *
 * Only code that displays a run applies this function and {@link shownWaitOf}. In the API client, they would cost time
 * for every watch event, and controllers would write their results back.
 */
export const withJobCounts = <Status extends Fields>(status: Status): Status =>
  status.jobDetails === undefined ? { ...countJobs(status), ...status } : status;

/** Reads stored data: returns `status.waiting`, which is missing before release 0.2.0. */
export const shownWaitOf = (status: Fields): Wait => status.waiting ?? waitOf(status);

/** Returns the most detailed of the stored counts, as the printer column does. */
export const storedJobCountsOf = ({ jobCounts, jobResults, progress }: Fields = {}): string | undefined =>
  jobCounts ?? jobResults ?? progress;

/** Returns the counts to show, such as `4/4 jobs` or `1/4 jobs, 1 failed, 2 skipped`. */
export const jobCountsOf = (status: Fields = {}): string | undefined =>
  storedJobCountsOf(withJobCounts(status))?.replace(/^\d+\/\d+/, "$& jobs");

const wasSkipped = (job: JobStatus): boolean =>
  job.phase === "Skipped" && job.reason !== "LeftOut" && !wasCancelled(job);

/**
 * Returns the message of a step. For a rejected gate, the message starts with the user: `rejected by ann: not today`.
 */
export const stepMessage = ({
  gate,
  message,
}: Pick<StepStatus, "gate"> & { message?: string | undefined }): string | undefined =>
  gate?.rejectedBy === undefined ? message : `rejected by ${gate.rejectedBy}: ${message}`;

/** The waits that a person may have to end, with the most certain one first. */
const stuckReasons = ["RuntimeNotFound", "RequestTooLarge", "Unschedulable"] as const satisfies Reason[];

/** Whether work cannot start, as opposed to waiting for its turn or for a Pod that is starting. */
export const isStuck = (wait: NonNullable<Wait>): boolean => needsAction(wait) || wait.reason === "Unschedulable";

type Wait = Fields["waiting"];

/**
 * Returns what a run is waiting for: a Runtime, a Pod, a concurrency group or a job's workspace. The phases do not show
 * this.
 */
export function waitOf({ jobs = {}, concurrency, conditions }: Fields): Wait {
  const waits = jobWaitsOf(jobs);
  function jobWait(matches: (wait: JobWait) => boolean): Wait {
    const wait = waits.find(matches);
    return wait && { reason: wait.reason, message: `job ${wait.id}: ${wait.message}` };
  }

  const stuck = stuckReasons.map((reason) => jobWait((wait) => wait.reason === reason)).find(Boolean);
  if (stuck !== undefined) return stuck;

  const workspace = conditions?.find(({ type, status }) => type === "WorkspaceReady" && status === "False");
  const { job, message } = concurrency?.find(({ phase }) => phase === "Pending") ?? {};
  // A wait that does not end until someone acts comes first.
  if (workspace !== undefined && needsAction(workspace))
    return { reason: workspace.reason, message: workspace.message };

  const blocked = jobWait(needsAction);
  if (blocked !== undefined) return blocked;
  if (message !== undefined)
    return { reason: "WaitsForGroup", message: job === undefined ? message : `job ${job}: ${message}` };
  if (workspace !== undefined) return { reason: workspace.reason, message: workspace.message };
  return jobWait(({ isBatch, reason }) => isBatch || reason === "NoReadyPods");
}

interface JobWait {
  readonly id: string;
  readonly reason: string;
  readonly message: string | undefined;
  /** Whether the reason comes from a running Batch. */
  readonly isBatch: boolean;
}

function jobWaitsOf(jobs: Readonly<Record<string, JobStatus>>): JobWait[] {
  const isRunning = ({ phase }: JobStatus | Pick<StepStatus, "phase">) => phase === "Running";
  return Object.entries(jobs).flatMap(([id, job]) => {
    if (hasEnded(job.phase)) return [];

    // A job repeats the reason of its current step, but not the reason of a step inside an Action.
    const { reason, message } = job.steps?.find(isRunning)?.steps?.find(isRunning) ?? job;
    return reason === undefined ? [] : { id, reason, message, isBatch: isRunning(job) && job.batchName !== undefined };
  });
}
