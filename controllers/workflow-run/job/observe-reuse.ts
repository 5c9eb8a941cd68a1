/** Reports what `spec.reuse` means for the start of a job. */

import { isComparison, isImplicitJob } from "#workflows/plan.ts";
import { isSameSource, sourceOf } from "#workflows/reuse/compare-job.ts";
import type { JobContext } from "./context.ts";

/** A stopping run makes no plan, so its cleanup jobs must not wait for one. */
export function isReusePending({ reuse, runStop, job, currentSource }: JobContext): boolean {
  if (reuse === undefined || reuse.confirmed || runStop !== undefined) return false;
  return isComparison(job) ? currentSource === undefined : !isImplicitJob(job);
}

/** Returns why the job that compares the sources has nothing to do. */
export function whyNotCompared({ job, earlier, currentSource }: JobContext): string | undefined {
  const before = earlier?.compiled && sourceOf(earlier.compiled);
  return isComparison(job) && isSameSource(before, currentSource) ? "the source has not changed" : undefined;
}
