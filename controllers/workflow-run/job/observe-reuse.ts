/** Reports what `spec.reuse` means for the start of a job. */

import { isComparison, isImplicitJob } from "#workflows/plan.ts";
import { isSameSource, sourceOf, usedInstallations } from "#workflows/reuse/compare-job.ts";
import { configMapKeys } from "#workflows/reuse/job-reads.ts";
import type { JobContext } from "./context.ts";

/** A stopping run makes no plan, so its cleanup jobs must not wait for one. */
export function isReusePending({ reuse, runStop, plan, job, currentSource }: JobContext): boolean {
  if (reuse === undefined || reuse.confirmed || runStop !== undefined) return false;
  return isComparison(job) ? plan.source !== undefined && currentSource === undefined : !isImplicitJob(job);
}

/** Returns why the job that compares the sources has nothing to do. */
export function whyNotCompared({ plan, job, earlier, currentSource }: JobContext): string | undefined {
  if (!isComparison(job) || plan.jobs.values().some((other) => configMapKeys(plan, other).length > 0)) return undefined;
  if (earlier?.compiled && usedInstallations(earlier.compiled.run).length > 0) return undefined;

  const before = earlier?.compiled && sourceOf(earlier.compiled);
  return isSameSource(before, currentSource) ? "the source has not changed" : undefined;
}
