import type { JobStatus, WorkflowRunStatus } from "../kinds/workflow-run.ts";
import { compareJobId } from "./reuse.ts";

type Status = Pick<WorkflowRunStatus, "reuse" | "jobs">;

/** Whether a job is the implicit comparison of the sources. Without reuse, an author may use the same ID. */
export const isComparison = (id: string, status: Status | undefined): boolean =>
  id === compareJobId && status?.reuse?.comparedOn !== undefined;

/** Returns the jobs to show. The comparison of the sources only matters while jobs wait for it, or if it has failed. */
export function shownJobs(status: Status | undefined): Record<string, JobStatus> {
  const isShown = ([id, { phase }]: [string, JobStatus]) => !isComparison(id, status) || phase !== "Succeeded";
  return Object.fromEntries(Object.entries(status?.jobs ?? {}).filter(isShown));
}

/** Returns the jobs that the status counts. The comparison of the sources is not the author's work. */
export function countedJobs(status: Status | undefined): Record<string, JobStatus> {
  const { jobs = {}, reuse } = status ?? {};
  if (reuse === undefined) return jobs;
  return Object.fromEntries(Object.entries(jobs).filter(([id]) => !isComparison(id, status)));
}
