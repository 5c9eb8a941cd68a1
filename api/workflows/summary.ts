/**
 * The short summaries of a WorkflowRun that lists show. The controller stores them, because a printer column cannot
 * compute them.
 */
import type { JobStatus, StepStatus, WorkflowRunStatus } from "../kinds/workflow-run.ts";
import { hasEnded } from "./phases.ts";
import { countedJobs } from "./shown-jobs.ts";

type Fields = Omit<WorkflowRunStatus, "phase">;

/** A job that had not started when its run was stopped is `Skipped`, with the reason of the run. */
const wasCancelled = ({ phase, reason = "" }: JobStatus): boolean =>
  phase === "Cancelled" || (phase === "Skipped" && ["Stopped", "Terminated", "TimedOut"].includes(reason));

/** Returns `status.jobResults`, such as `1/4, 3 failed`. A matrix job counts as its instances. */
export function jobResultsOf(jobs: Readonly<Record<string, JobStatus>>): string | undefined {
  const leafJobs = Object.values(jobs).filter(({ instances }) => instances === undefined);
  const failed = leafJobs.filter(({ phase, continued }) => phase === "Failed" && !continued).length;
  const cancelled = leafJobs.filter(wasCancelled).length;
  if (failed + cancelled === 0) return undefined;
  const succeeded = leafJobs.filter(
    ({ phase, continued }) => phase === "Succeeded" || (phase === "Failed" && continued),
  );
  const counts = [
    `${succeeded.length}/${leafJobs.length}`,
    failed && `${failed} failed`,
    cancelled && `${cancelled} cancelled`,
  ];
  return counts.filter(Boolean).join(", ");
}

/**
 * Returns the counts to show, such as `4/4 jobs` or `1/4 jobs, 3 failed`. Runs of earlier releases have no
 * `jobResults`.
 */
export function jobCountsOf(status: Fields = {}): string | undefined {
  const { jobResults, jobDetails, progress } = status;
  const counts = jobResults ?? (jobDetails === undefined ? jobResultsOf(countedJobs(status)) : undefined) ?? progress;
  return counts?.replace(/^\d+\/\d+/, "$& jobs");
}

/**
 * Also counts the skipped jobs, as in `5/7 jobs, 2 skipped`. A job that the run has left out does not count as skipped.
 */
export function jobCountsWithSkipsOf(status: Fields = {}): string | undefined {
  const counts = jobCountsOf(status);
  // A summarized status does not list all jobs.
  if (counts === undefined || status.jobDetails !== undefined) return counts;
  const jobs = countedJobs(status);
  const skipped = Object.values(jobs).filter(wasSkipped).length;
  if (skipped === 0) return counts;
  // `progress` counts a skipped job as finished, but `jobResults` does not.
  const included = jobResultsOf(jobs) === undefined ? skipped : 0;
  return `${counts.replace(/^\d+/, (first) => String(Number(first) - included))}, ${skipped} skipped`;
}

const wasSkipped = (job: JobStatus): boolean =>
  job.phase === "Skipped" && job.instances === undefined && job.reason !== "LeftOut" && !wasCancelled(job);

/**
 * Returns the message of a step. For a rejected gate, the message starts with the user: `rejected by ann: not today`.
 */
export const stepMessage = ({
  gate,
  message,
}: Pick<StepStatus, "gate"> & { message?: string | undefined }): string | undefined =>
  gate?.rejectedBy === undefined ? message : `rejected by ${gate.rejectedBy}: ${message}`;

/**
 * Returns what a run is waiting for: a Runtime, a concurrency group or a job's workspace. The phases do not show this.
 */
export function waitOf({ jobs = {}, concurrency, conditions }: Fields): Fields["waiting"] {
  const [id, stuck] =
    Object.entries(jobs).find(([, job]) => job.reason === "RuntimeNotFound" && !hasEnded(job.phase)) ?? [];
  if (stuck !== undefined) return { reason: "RuntimeNotFound", message: `job ${id}: ${stuck.message}` };
  const workspace = conditions?.find(({ type, status }) => type === "WorkspaceReady" && status === "False");
  const { job, message } = concurrency?.find(({ phase }) => phase === "Pending") ?? {};
  // A missing Runtime comes first, because that wait does not end until someone acts.
  if (message !== undefined && workspace?.reason !== "RuntimeNotFound")
    return { reason: "WaitsForGroup", message: job === undefined ? message : `job ${job}: ${message}` };
  return workspace ? { reason: workspace.reason, message: workspace.message } : batchWaitOf(jobs);
}

function batchWaitOf(jobs: Readonly<Record<string, JobStatus>>): Fields["waiting"] {
  for (const [id, { phase, batchName, reason, message }] of Object.entries(jobs)) {
    if (phase === "Running" && batchName !== undefined && reason !== undefined)
      return { reason, message: `job ${id}: ${message}` };
  }
  return undefined;
}
