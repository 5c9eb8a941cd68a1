/** Applies the rule of `api/runs/tmp.ts` to jobs. */

import { offersOwnTmp } from "#api/runs/tmp.ts";
import { confinementOf } from "#api/runtimes/confinement.ts";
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
  const { job, plan, hasContainers, runtimeOf } = context;
  if (!hasContainers || chainOf(job)?.isolation !== undefined) return false;

  const spec = runtimeOf(runtime)?.spec;
  return spec !== undefined && namesTmp(job, plan) && offersOwnTmp(spec);
}
