import type { WorkflowActionVerb } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflow-phases.ts";

export interface Verb {
  readonly action: WorkflowActionVerb;
  /** What it will do. */
  readonly meaning: string;
  /** Whether it ends work. */
  readonly ends?: true;
}

const suspend: Verb = {
  action: "Suspend",
  meaning: "Running steps continue, but no new steps start until you resume the run.",
};
const resume: Verb = { action: "Resume", meaning: "The run continues, and all waiting gates open." };
const stop: Verb = {
  action: "Stop",
  meaning: "Running steps are cancelled and the remaining steps do not start. Cleanup jobs and steps still run.",
  ends: true,
};
const terminate: Verb = {
  action: "Terminate",
  meaning: "All steps are cancelled immediately, and no cleanup jobs or steps run.",
  ends: true,
};
const retry: Verb = {
  action: "Retry",
  meaning: "Jobs that failed, were cancelled or never ran get another attempt, as do the jobs that depend on them.",
};

/** What can be done with a run now; the most likely first. */
export function verbsFor({ status }: WorkflowRun): readonly Verb[] {
  const phase = status?.phase ?? "Pending";
  if (phase === "Failed") return [retry];
  if (hasEnded(phase)) return [];
  if (phase === "Stopping") return [terminate];
  const isWaiting = status?.suspended === true || phase === "Suspended";
  return isWaiting ? [resume, stop, terminate] : [suspend, stop, terminate];
}
