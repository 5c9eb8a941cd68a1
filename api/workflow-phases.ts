export const workflowRunPhases = ["Pending", "Running", "Suspended", "Stopping", "Succeeded", "Failed"] as const;
export type WorkflowRunPhase = (typeof workflowRunPhases)[number];

export const jobPhases = [
  "Waiting",
  "Queued",
  "Running",
  "Suspended",
  "Stopping",
  "Succeeded",
  "Failed",
  "Cancelled",
  "Skipped",
] as const;
export type JobPhase = (typeof jobPhases)[number];

export const stepPhases = [
  "Waiting",
  "Running",
  "Suspended",
  "Stopping",
  "Succeeded",
  "Failed",
  "Cancelled",
  "Skipped",
] as const;
export type StepPhase = (typeof stepPhases)[number];

const ended: ReadonlySet<JobPhase | StepPhase | WorkflowRunPhase> = new Set([
  "Succeeded",
  "Failed",
  "Cancelled",
  "Skipped",
]);

/** Whether a WorkflowRun, job or step in that phase has ended; without a phase it has not begun. */
export function hasEnded(phase: WorkflowRunPhase | JobPhase | StepPhase | undefined): boolean {
  return phase !== undefined && ended.has(phase);
}

/** Whether the Run that a step names may still have to be created: its name is stored first, `startTime` once it was seen. */
export const isUnconfirmed = (step: { readonly startTime?: string; readonly completionTime?: string }): boolean =>
  step.startTime === undefined && step.completionTime === undefined;
