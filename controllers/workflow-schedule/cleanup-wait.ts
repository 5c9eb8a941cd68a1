import type { Workflow } from "#api/kinds/workflow.ts";
import { longestGracePeriod } from "#api/runs/grace-period.ts";
import { cachedTemplates } from "#controllers/cached-templates.ts";
import type { Informers } from "#controllers/informers.ts";
import { cleanupMs } from "#machines/work/cleanup.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { workflowCleanupMs } from "#workflows/runs/cleanup-time.ts";

/**
 * Returns how long a new run waits for the cleanup of a replaced run. A cleanup that hangs must not block the schedule.
 */
export function cleanupWaitMs(informers: Informers, { metadata: { namespace = "" }, spec }: Workflow): number {
  const compiled = compileWorkflow(spec, { path: "spec", templates: cachedTemplates(informers, namespace) });
  // `runs-on` can be an expression, so every Runtime of the namespace counts.
  const gracePeriodMs = longestGracePeriod(informers.pods.byIndex("namespace", namespace));
  return cleanupMs + gracePeriodMs + (compiled.ok ? workflowCleanupMs(compiled.plan) : 0);
}
