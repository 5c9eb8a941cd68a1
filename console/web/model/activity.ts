/** Describes what people and maintenance have done to a run. */
import type { ActionHistoryEntry, JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { JobNode } from "./job-tree.ts";

export interface ActivityEntry {
  readonly time: string;
  readonly text: string;
}

/** Returns the WorkflowActions and the moves of a run and of the runs that it calls, newest first. */
export function activityOf(
  run: WorkflowRun,
  jobs: readonly Pick<JobNode, "label" | "status" | "called">[],
): ActivityEntry[] {
  const ofJobs = jobs.flatMap(({ label, status, called }) =>
    [...actionsOf(called), ...movesOf(status)].map(({ time, text }) => ({ time, text: `${label}: ${text}` })),
  );
  return [...actionsOf(run), ...ofJobs].sort((a, b) => Date.parse(a.time) - Date.parse(b.time)).reverse();
}

const actionsOf = (run: WorkflowRun | undefined): ActivityEntry[] =>
  (run?.status?.actionHistory ?? []).map((entry) => ({ time: entry.at, text: withMessage(entry) }));

const withMessage = (entry: ActionHistoryEntry): string =>
  entry.message === undefined ? describeAction(entry) : `${describeAction(entry)}: ${entry.message}`;

function describeAction(entry: ActionHistoryEntry): string {
  const { action, user = "an unknown user", gates, jobs, fromFailedStep, changedInputs } = entry;
  if (jobs !== undefined) return `${jobs} skipped by ${user}`;
  if (gates !== undefined) return `${gates} ${action === "Resume" ? "approved" : "rejected"} by ${user}`;
  return `${action}${fromFailedStep ? " from the failed step" : ""}${changedInputs ? " with changed inputs" : ""} by ${user}`;
}

const moveCauses = {
  Requested: "after a long wait at a gate, or on request",
  NodeDrain: "because its node was drained",
  Rollout: "because its Runtime was updated or scaled down",
  PodDeletion: "because the Pod was deleted",
} as const;

export const movesOf = ({ moves = [] }: JobStatus): ActivityEntry[] =>
  moves.flatMap(({ reason, saveTime, restoreTime, previousImage }) => {
    const saved = { time: saveTime, text: `The job saved its files and left its Pod ${moveCauses[reason]}.` };
    const image = previousImage === undefined ? "" : `, whose image is no longer ${previousImage}`;
    return restoreTime === undefined
      ? [saved]
      : [saved, { time: restoreTime, text: `The job requested a new Pod${image}.` }];
  });
