/** Drives the statechart in `machines/job-files/`, which restores the saved files of a finished job for a user's Run. */

import type { Run } from "#api/kinds/run.ts";
import type { JobStatus, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { jobIdFinder } from "#api/workflows/moved-instances.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { hasJobEnded } from "#api/workspaces/job-end.ts";
import { savedArchive } from "#api/workspaces/save.ts";
import { jobFilesMachine, restoreJobFiles, type UserRun } from "#machines/job-files/machine.ts";
import { step } from "#machines/lib/settle.ts";
import { parseTime } from "#util/time.ts";
import type { ChildWorkspaceInput } from "#workflows/children/workspace.ts";
import { workspaceNameOf } from "#workflows/children/workspace.ts";
import { needsTermination } from "../children/follow-ups.ts";
import { allOwned, type ObservedState } from "../run/context.ts";
import { notRestored } from "./workspace.ts";

/** The sweep does not keep the archive of a successful job. */
const keepsArchive = ({ phase }: JobStatus): boolean => hasEnded(phase) && phase !== "Succeeded";

/** Records or forgets the archives of finished jobs. Returns the same object if nothing changes. */
export function withFinishedFiles(observed: ObservedState, status: WorkflowRunStatus): WorkflowRunStatus {
  const jobIdOf = jobIdFinder(status.jobs);
  let next = status;
  for (const workspace of allOwned(observed.workspaces)) {
    const { metadata } = workspace;
    const id = jobIdOf(workspace);
    const job = status.jobs?.[id];
    if (!hasJobEnded(workspace) || metadata.deletionTimestamp !== undefined) continue;
    if (job === undefined || !keepsArchive(job) || metadata.name !== workspaceNameOf(observed.run, id, job)) continue;

    const { snapshot, changed } = step(jobFilesMachine, restoreJobFiles(job), {
      type: "WORKSPACE_SEEN",
      archive: savedArchive(workspace),
      hasRestoreFailed: workspace.status?.reason === "RestoreFailed",
      userRuns: userRunsOf(observed, metadata.name, job),
    });
    if (!changed) continue;

    const { savedFiles: _, ...rest } = job;
    const { savedFiles } = snapshot.context;
    next = { ...next, jobs: { ...next.jobs, [id]: { ...rest, ...(savedFiles && { savedFiles }) } } };
  }

  return next;
}

/** Returns the workspaces to create after the status has been stored. */
export function dueRestores(observed: ObservedState, { jobs = {} }: WorkflowRunStatus): ChildWorkspaceInput[] {
  return Object.entries(jobs).flatMap(([id, job]) => {
    const { savedFiles: archive, attempt = 1, collision = 0, opened, formerId = id } = job;
    if (archive === undefined || !keepsArchive(job)) return [];

    const name = workspaceNameOf(observed.run, id, job);
    if (observed.workspaces.has(name)) return [];

    const userRuns = userRunsOf(observed, name, job);
    const [effect] = step(jobFilesMachine, restoreJobFiles(job), { type: "WORKSPACE_MISSING", userRuns }).effects;
    if (effect?.runtime === undefined) return [];
    return {
      owner: observed.run,
      job: { id: formerId, runsOn: effect.runtime },
      jobAttempt: attempt,
      collision,
      opened,
      archive,
    };
  });
}

function userRunsOf(observed: ObservedState, workspace: string, { completionTime }: JobStatus): UserRun[] {
  const end = parseTime(completionTime) ?? Number.POSITIVE_INFINITY;
  return (observed.userRunsIn?.(workspace) ?? []).map((run) => ({
    runtime: run.spec.runtime,
    isActive: needsTermination(run),
    isAfterJob: (parseTime(run.metadata.creationTimestamp) ?? 0) >= end,
  }));
}

/** Returns the Runs that wait for files that could not be restored. They would keep the workspace from expiring. */
export function strandedRuns(observed: ObservedState): { readonly run: Run; readonly explanation: string }[] {
  return allOwned(observed.workspaces).flatMap(({ metadata, status }) => {
    if (status?.reason !== "RestoreFailed") return [];

    const explanation = `${notRestored}: ${status.message}`;
    return (observed.userRunsIn?.(metadata.name) ?? []).filter(needsTermination).map((run) => ({ run, explanation }));
  });
}
