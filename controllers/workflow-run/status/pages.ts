/** Decides when the jobs of a run move out of its status, and how their changes are divided into pages. */

import { maxJobPages, maxListedJobs, type WorkflowRun, type WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { changesBetween, type JobStatuses } from "#api/workflows/job-changes.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { type JobPage, jobsAfter } from "#clients/job-details.ts";
import { stableJson } from "#util/json.ts";
import { planOf } from "#workflows/matrix/matrix.ts";
import type { WorkflowPlan } from "#workflows/plan.ts";
import { stepCount } from "#workflows/runs/run-size.ts";
import { bytesOf, expectedBytes, jobBytes, maxStoredBytes, stepBytes } from "#workflows/runs/status-budget.ts";

/**
 * These limits are above the budget because of stored data. Before release 0.2.0, a status could exceed the budget by
 * the size of its waiting steps. Such runs keep all of their fields.
 */
const maxExpectedBytes = 1024 * 1024;
const maxObjectBytes = 1280 * 1024;

/** Whether the jobs that have started will not fit in the status by the time they finish. */
export function needsPages({ spec }: WorkflowRun, status: WorkflowRunStatus, plan?: WorkflowPlan): boolean {
  const jobs = Object.entries(status.jobs ?? {});
  if (jobs.length > maxListedJobs) return true;

  let expected = expectedBytes(status);
  for (const [id, { phase, instances = 0, matrix, steps }] of jobs) {
    const job = plan && steps === undefined && !hasEnded(phase) ? planOf(plan, id) : undefined;
    const unlisted = job === undefined ? 0 : stepBytes * stepCount(job);
    if (instances * (jobBytes + unlisted) > maxStoredBytes) return true;
    if (matrix !== undefined) expected += unlisted;
  }

  return expected > maxExpectedBytes || (expected > maxStoredBytes && bytesOf([spec, status]) > maxObjectBytes);
}

/** Every step rewrites the recent changes, so they move to a page at this size, which is about 100 steps. */
const maxRecentBytes = 24 * 1024;
const maxPageBytes = 384 * 1024;
/** This many small pages are merged, so that a reader needs few requests. */
const maxSmallPages = 12;

export interface PagePlan {
  readonly kept: readonly JobPage[];
  /** The changes of each new page, as JSON. */
  readonly added: readonly string[];
  readonly recent: string;
}

/** Replaced pages are not deleted before their run, because a reader may still be loading an earlier status. */
export function planPages(pages: readonly JobPage[], jobs: JobStatuses): PagePlan {
  const recent = stableJson(changesBetween(jobsAfter(pages), jobs));
  if (Buffer.byteLength(recent) <= maxRecentBytes) return { kept: pages, added: [], recent };

  const large = pages.findLastIndex(({ length }) => length >= maxPageBytes / 3) + 1;
  const kept = pages.length - large < maxSmallPages ? pages : pages.slice(0, large);
  const added = paginate(jobsAfter(kept), jobs);
  // Only many retries fill the list, and most of its changes are then obsolete.
  return kept.length + added.length > maxJobPages ? planPages([], jobs) : { kept, added, recent: "[]" };
}

function paginate(before: JobStatuses, after: JobStatuses): string[] {
  const pages: string[][] = [];
  let free = 0;
  for (const change of changesBetween(before, after).map(stableJson)) {
    const bytes = Buffer.byteLength(change);
    if (bytes > free) {
      pages.push([]);
      free = maxPageBytes;
    }

    pages.at(-1)?.push(change);
    free -= bytes;
  }

  return pages.map((changes) => `[${changes.join(",")}]`);
}
