/**
 * Keeps jobs from meeting in the /tmp of a shared Pod. A restricted Pod cannot give each job a private mount, so a job
 * that names /tmp gets an isolated Pod, and the other jobs cannot use files there.
 */

import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { confinementOf } from "#api/runtimes/confinement.ts";
import { isolatedPodsOf } from "#api/runtimes/spec.ts";
import { devicesOf } from "#controllers/pods.ts";
import type { PodSpec } from "#kube/builtin.ts";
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

  const spec = runtimeOf(runtime)?.spec;
  return spec !== undefined && namesTmp(job, plan) && canAddPod(spec);
}

/** The shared Pods may hold all devices of the cluster, so a job could wait forever for another Pod. */
function canAddPod(spec: RuntimeSpec): boolean {
  const pod = spec.template.spec as PodSpec;
  return devicesOf(pod).length === 0 && pod.resourceClaims === undefined && isolatedPodsOf(spec).max > 0;
}
