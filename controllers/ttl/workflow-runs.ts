/** The rules for deleting WorkflowRuns that TTLs and the retention share. */

import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { objectKey } from "#api/meta.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { isHeld } from "#controllers/archive/protection.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { isNeededBySchedule } from "#controllers/workflow-schedule/decide.ts";
import { ownerOf } from "#workflows/runs/calls.ts";
import { runTtl } from "#workflows/runs/run-ttl.ts";
import { isReused } from "./reused-runs.ts";

/** Returns the stored Workflow to whose history a run belongs. */
export const workflowOf = ({ workflows }: Informers, { metadata, spec }: WorkflowRun): Workflow | undefined =>
  isTrial({ spec })
    ? undefined
    : spec.workflowRef && workflows.get(objectKey(metadata.namespace, spec.workflowRef.name));

/** Returns a run's TTL in seconds. The TTL of a Workflow does not apply to a called run. */
export const workflowRunTtl = (informers: Informers, run: WorkflowRun): number | undefined =>
  runTtl(run, ownerOf(run) ? undefined : workflowOf(informers, run));

/** The results of these WorkflowActions exist only in the run until they are reported. */
export const hasUnreportedActions = ({ status }: WorkflowRun): boolean => (status?.appliedActions ?? []).length > 0;

/** Whether the archive, a later run or the schedule still needs a finished run. */
export const isStillNeeded = (deps: ControllerDeps, informers: Informers, run: WorkflowRun): boolean =>
  isHeld(deps, informers, run) ||
  isReused(deps, informers, run) ||
  isNeededBySchedule(workflowOf(informers, run), run, deps.clock.now());
