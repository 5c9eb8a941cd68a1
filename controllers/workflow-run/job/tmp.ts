/**
 * Keeps jobs from meeting in the /tmp of a shared Pod. A restricted Pod cannot give each job a private mount, so a job
 * that names /tmp gets an isolated Pod, and the other jobs cannot use files there.
 */

import { confinementOf } from "#api/runtimes/confinement.ts";
import { isolatedPodsOf } from "#api/runtimes/spec.ts";
import { namesTmp } from "#workflows/jobs/names-tmp.ts";
import { chainOf } from "#workflows/plan.ts";
import type { JobContext } from "./context.ts";

/** The /tmp of a local cluster belongs to the user's machine, and no Pod can change that. */
export function protectsTmp({ hasContainers, runtimeOf }: JobContext, runtime: string): boolean {
  const spec = hasContainers ? runtimeOf(runtime)?.spec : undefined;
  return spec !== undefined && confinementOf(spec) !== "Disabled";
}

/** Whether the job gets an isolated Pod because of /tmp. Its `container` and `services` work as on a shared Pod. */
export function needsOwnTmp(context: JobContext, runtime: string): boolean {
  const { job, plan, runtimeOf } = context;
  if (!protectsTmp(context, runtime) || chainOf(job)?.isolation !== undefined) return false;
  return isolatedPodsOf(runtimeOf(runtime)?.spec ?? {}).max > 0 && namesTmp(job, plan);
}
