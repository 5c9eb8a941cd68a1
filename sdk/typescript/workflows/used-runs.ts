import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { maxLevels } from "#workflows/templates/uses.ts";

/** The child WorkflowRuns of jobs, by name. */
export type UsedRuns = ReadonlyMap<string, WorkflowRun>;

/** For a WorkflowRun whose child runs are not inspected. */
export const noneUsed: UsedRuns = new Map();

/** Returns a job's child WorkflowRun, if it is known. The depth is limited, in case the names form a cycle. */
export function usedBy(job: JobStatus, used: UsedRuns, level: number): WorkflowRun | undefined {
  return level >= maxLevels || job.workflowRunName === undefined ? undefined : used.get(job.workflowRunName);
}
