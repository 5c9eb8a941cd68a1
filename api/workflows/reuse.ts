/** Reads what a run has adopted from earlier runs. */

import { listOf } from "#util/list-of.ts";
import type { PlannedJob } from "../kinds/workflow-reuse.ts";
import type { WorkflowRunStatus } from "../kinds/workflow-run.ts";

type Status = Pick<WorkflowRunStatus, "reuse" | "jobs">;

/** The ID of the job that finds the changed files of the source. */
export const compareJobId = "compare-source";

/**
 * Returns the jobs whose kept results are older than their code or inputs. A job that a Retry has run since then no
 * longer counts.
 */
export function outdatedJobs({ reuse, jobs = {} }: Status = {}): PlannedJob[] {
  const adopted = new Set(Object.entries(jobs).flatMap(([key, { origin }]) => (origin ? key.split(".", 1) : [])));
  return reuse?.jobs?.filter(({ id, changes }) => changes !== undefined && adopted.has(id)) ?? [];
}

/** Returns a warning that names the outdated results of a run, if it has any. */
export function outdatedWarning(status: Status | undefined): string | undefined {
  const outdated = outdatedJobs(status);
  if (outdated.length === 0) return undefined;

  const ids = outdated.map(({ id }) => id);
  const changes = new Set(outdated.flatMap((job) => job.changes ?? []));
  return `the results of ${listOf(ids, ids.length)} come from an earlier run, before changes to ${listOf(changes)}`;
}
