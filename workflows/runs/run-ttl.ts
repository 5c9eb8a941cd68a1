import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";

/**
 * Returns a run's TTL in seconds. A run that never started has no copy of its Workflow, so it uses the current
 * Workflow.
 */
export const runTtl = ({ spec, status }: WorkflowRun, workflow: Workflow | undefined): number | undefined =>
  spec.ttlSecondsAfterFinished ?? (status?.snapshotRef ? status : workflow?.spec)?.ttlSecondsAfterFinished;
