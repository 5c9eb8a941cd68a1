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
  /** Label of the Run: see `labelOf`. */
  readonly label: string;
  readonly reason: string;
  /** Sentences for people: what it waits for and what they can do. */
  readonly text: string;
}

/** Whether all executions succeeded. */
export function isSuccess({ workflowRuns, runs }: Executions): boolean {
  return [...workflowRuns, ...runs].every(({ status }) => status?.phase === "Succeeded");
}

/** Whether several things are executed at once: then labels need the names of the WorkflowRuns. */
export function isMany({ workflowRuns, runs }: Executions): boolean {
  return workflowRuns.length + runs.length > 1;
}
