import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { patchMetadata } from "#controllers/archive/protection.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { whyNotReusable } from "#workflows/reuse/eligibility.ts";
import { inheritedMetadata } from "#workflows/reuse/inherited-metadata.ts";

/**
 * Stores the labels and annotations that a run inherits, and returns the current object. This comes before the
 * reconcile decides anything, because the first step may already receive a webhook's untrusted text.
 */
export async function inheritMetadata(
  deps: ControllerDeps,
  informers: Informers,
  run: WorkflowRun,
  earlier: WorkflowRun | undefined,
): Promise<WorkflowRun> {
  if (earlier === undefined || whyNotReusable(run, earlier) !== undefined) return run;

  const change = inheritedMetadata(run, earlier);
  return change === undefined ? run : patchMetadata(deps, informers, run, change);
}
