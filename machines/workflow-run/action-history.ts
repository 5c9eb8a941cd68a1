/** Records who acted on a WorkflowRun. The record is part of the run's status, because WorkflowActions expire. */

import {
  type ActionHistoryEntry,
  maxActionHistory,
  maxInputAuthors,
  type WorkflowRunStatus,
} from "#api/kinds/workflow-run.ts";
import { unknownUser } from "#api/kubernetes/identity.ts";

type Fields = Omit<WorkflowRunStatus, "phase">;

export function addToActionHistory(fields: Fields, entry: ActionHistoryEntry): Fields {
  const { actionHistory = [], inputsChangedBy = [] } = fields;
  const evicted = Math.max(actionHistory.findIndex(isPause), 0);
  const kept = actionHistory.length < maxActionHistory ? actionHistory : actionHistory.toSpliced(evicted, 1);
  return {
    ...fields,
    actionHistory: [...kept, entry],
    ...((entry.changedInputs || entry.suppliedOutputs) && { inputsChangedBy: withAuthor(inputsChangedBy, entry.user) }),
  };
}

const isPause = ({ action, gates }: ActionHistoryEntry): boolean =>
  action === "Suspend" || (action === "Resume" && gates === undefined);

/** Never removes a user, who could otherwise approve a gate again. */
export function withAuthor(authors: readonly string[], user: string = unknownUser): string[] {
  const fits = authors.length < maxInputAuthors || authors.includes(user);
  return [...new Set([...authors, fits ? user : unknownUser])];
}
