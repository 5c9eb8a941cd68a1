/**
 * Restores the saved files of a finished job for a user's Run, such as a command of `krt workflow exec`. Admission has
 * checked that Run's `use` permission. The restore has the same stages as the move of a running job:
 *
 * 1. The job records the archive, and a follow-up deletes the saved workspace.
 * 2. A follow-up creates the workspace again from the archive, with a TTL. The waiting Run chooses its Pod.
 * 3. The job forgets the archive, so that the files expire with the new workspace.
 */

import type { Run } from "#api/kinds/run.ts";
import type { JobStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { hasJobEnded } from "#api/workspaces/job-end.ts";
import { archiveToMove, savedArchive } from "#api/workspaces/save.ts";
import { parseTime } from "#util/time.ts";
import type { ChildWorkspaceInput } from "#workflows/children/workspace.ts";
import { workspaceNameOf } from "#workflows/children/workspace.ts";
import { needsTermination } from "../children/follow-ups.ts";
import { allOwned, type ObservedState } from "../run/context.ts";
import { notRestored } from "./workspace.ts";

/** The sweep does not keep the archive of a successful job. */
const keepsArchive = ({ phase }: JobStatus): boolean => hasEnded(phase) && phase !== "Succeeded";

/** Performs stages 1 and 3. Returns the same object if nothing changes. */
export function withFinishedFiles(observed: ObservedState, status: WorkflowRunStatus): WorkflowRunStatus {
  let next = status;
  for (const workspace of allOwned(observed.workspaces)) {
    const { metadata } = workspace;
    const id = metadata.labels?.[labels.job] ?? "";
    const job = status.jobs?.[id];
    if (!hasJobEnded(workspace) || metadata.deletionTimestamp !== undefined) continue;
    if (job === undefined || !keepsArchive(job) || job.savedFiles === savedArchive(workspace)) continue;
    if (metadata.name !== workspaceNameOf(observed.run, id, job)) continue;

    const { savedFiles: recorded, ...rest } = job;
    const savedFiles = observed.userRunsIn?.(metadata.name).some(needsTermination)
      ? archiveToMove(workspace)
      : undefined;
    if (savedFiles !== recorded)
      next = { ...next, jobs: { ...next.jobs, [id]: { ...rest, ...(savedFiles && { savedFiles }) } } };
  }

  return next;
}

/** A Run that was cancelled after stage 1 still counts, because no new Run is admitted until the workspace exists. */
function requestingRun(observed: ObservedState, workspace: string, { completionTime }: JobStatus): Run | undefined {
  const end = parseTime(completionTime) ?? Number.POSITIVE_INFINITY;
  const isAfterJob = ({ metadata }: Run) => (parseTime(metadata.creationTimestamp) ?? 0) >= end;
  const userRuns = observed.userRunsIn?.(workspace) ?? [];
  return userRuns.find(needsTermination) ?? userRuns.find(isAfterJob);
}

/** Returns the workspaces to create in stage 2. */
export function dueRestores(observed: ObservedState, { jobs = {} }: WorkflowRunStatus): ChildWorkspaceInput[] {
  return Object.entries(jobs).flatMap(([id, job]) => {
    const { savedFiles: archive, attempt = 1, collision = 0, opened } = job;
    if (archive === undefined || !keepsArchive(job)) return [];

    const name = workspaceNameOf(observed.run, id, job);
    const runsOn = observed.workspaces.has(name) ? undefined : requestingRun(observed, name, job)?.spec.runtime;
    if (runsOn === undefined) return [];
    return { owner: observed.run, job: { id, runsOn }, jobAttempt: attempt, collision, opened, archive };
  });
}

/** Returns the Runs that wait for files that could not be restored. They would keep the workspace from expiring. */
export function strandedRuns(observed: ObservedState): { readonly run: Run; readonly explanation: string }[] {
  return allOwned(observed.workspaces).flatMap(({ metadata, status }) => {
    if (status?.reason !== "RestoreFailed") return [];

    const explanation = `${notRestored}: ${status.message}`;
    return (observed.userRunsIn?.(metadata.name) ?? []).filter(needsTermination).map((run) => ({ run, explanation }));
  });
}
