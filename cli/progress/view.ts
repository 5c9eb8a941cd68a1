import type { Executions } from "#sdk/cluster/executions.ts";
import type { UsedRuns } from "#sdk/workflows/used-runs.ts";

/** What is awaited, as it is now. */
export interface View extends Executions {
  /** The WorkflowRuns that their jobs, and the jobs of these, are; by name. */
  readonly used?: UsedRuns;
  /** What has been waiting for longer than people expect. */
  readonly waits: readonly Wait[];
}

/** A Run that cannot be placed, and why. */
export interface Wait {
  /** Label of the Run: see `labelOf`. */
  readonly label: string;
  readonly reason: string;
  /** Sentences for people: what it waits for and what they can do. */
  readonly text: string;
}

/** Whether all of it ended well. */
export function isSuccess({ workflowRuns, runs }: Executions): boolean {
  return [...workflowRuns, ...runs].every(({ status }) => status?.phase === "Succeeded");
}

/** Whether several things are executed at once: then labels need the names of the WorkflowRuns. */
export function isMany({ workflowRuns, runs }: Executions): boolean {
  return workflowRuns.length + runs.length > 1;
}
