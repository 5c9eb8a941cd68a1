import type { Executions } from "#sdk/cluster/executions.ts";
import type { UsedRuns } from "#sdk/workflows/used-runs.ts";

/** The current state of the executions that the command is waiting for. */
export interface View extends Executions {
  /** The WorkflowRuns that their jobs call, directly or indirectly, by name. */
  readonly used?: UsedRuns;
  /** The Runs that have been waiting for longer than expected. */
  readonly waits: readonly Wait[];
}

/** A Run that cannot be scheduled, and the reason. */
export interface Wait {
  /** The Run's label. See `labelOf`. */
  readonly label: string;
  readonly reason: string;
  /** Explains what the Run is waiting for and what the user can do. */
  readonly text: string;
}

/** Whether all executions succeeded. */
export function isSuccess({ workflowRuns, runs }: Executions): boolean {
  return [...workflowRuns, ...runs].every(({ status }) => status?.phase === "Succeeded");
}

/** Whether there are several executions, in which case labels must include the WorkflowRun's name. */
export function hasMultipleExecutions({ workflowRuns, runs }: Executions): boolean {
  return workflowRuns.length + runs.length > 1;
}
