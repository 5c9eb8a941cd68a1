import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { isTerminal } from "#api/runs.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { isActive } from "#machines/work/derive.ts";
import { keptFiles } from "#workflows/child-workspace.ts";
import { archiveToMove, workspaceNameOf } from "../job/workspace.ts";
import { allOwned, type ObservedState } from "../run/context.ts";

/** The actions that a stored status implies for objects that no longer belong to a step or job. */
export interface FollowUps {
  /**
   * Child Runs that are no longer needed, because they were replaced or their step was abandoned. They are asked to terminate.
   */
  readonly abandoned: readonly Run[];
  /** The workspaces of finished job attempts, and replaced workspaces that hold a Pod. They get their TTL now, and not earlier. */
  readonly unneeded: readonly PersistentWorkspace[];
  /** The workspaces in which a Retry continues a job. They lose their TTL, and get the number of the new attempt. */
  readonly reclaimed: readonly { readonly workspace: PersistentWorkspace; readonly attempt: number }[];
  /** The workspaces whose archive their job has recorded. They are deleted. */
  readonly saved: readonly PersistentWorkspace[];
  /** The workspaces whose job has left its gate before they were saved. They no longer need `spec.save`. */
  readonly resumed: readonly PersistentWorkspace[];
}

/** Whether the Run may still be running and has not been asked to terminate. */
export const needsTermination = ({ spec, status, metadata }: Run): boolean =>
  !isTerminal(status?.phase) && metadata.deletionTimestamp === undefined && spec.termination === undefined;

/** Whether the workspace has no TTL, and would be kept forever. */
export const lacksTtl = ({ spec, metadata }: PersistentWorkspace): boolean =>
  spec.ttlSecondsAfterUnused === undefined && metadata.deletionTimestamp === undefined;

/** Determines which objects a WorkflowRun no longer needs, given the status that was just stored. */
export function followUps(observed: ObservedState, status: WorkflowRunStatus): FollowUps {
  const wanted = new Set<string>();
  for (const job of Object.values(status.jobs ?? {})) {
    if (hasEnded(job.phase)) continue;
    for (const step of (job.steps ?? []).flatMap((each) => [each, ...(each.steps ?? [])])) {
      if (isActive(step) && step.runName !== undefined) wanted.add(step.runName);
    }
  }
  const abandoned = allOwned(observed.runs).filter((run) => needsTermination(run) && !wanted.has(run.metadata.name));
  const unneeded: PersistentWorkspace[] = [];
  const reclaimed: FollowUps["reclaimed"][number][] = [];
  for (const workspace of allOwned(observed.workspaces)) {
    const { [labels.job]: id = "", [labels.attempt]: attempt = 1 } = workspace.metadata.labels ?? {};
    const job = status.jobs?.[id];
    const hasFinished = job ? hasEnded(job.phase) || Number(attempt) < (job.attempt ?? 1) : hasEnded(status.phase);
    const isReplaced =
      job?.collision !== undefined &&
      workspace.status?.phase === "Bound" &&
      Array.from({ length: job.collision }, (_, collision) =>
        workspaceNameOf(observed.run, id, { ...job, collision }),
      ).includes(workspace.metadata.name);
    if (
      job?.attempt !== undefined &&
      !hasEnded(job.phase) &&
      keptFiles(job) &&
      workspace.metadata.name === workspaceNameOf(observed.run, id, job)
    ) {
      if (hasFinished || workspace.spec.ttlSecondsAfterUnused !== undefined)
        reclaimed.push({ workspace, attempt: job.attempt });
    } else if ((hasFinished || isReplaced) && lacksTtl(workspace)) unneeded.push(workspace);
  }
  const jobOf = ({ metadata }: PersistentWorkspace) => status.jobs?.[metadata.labels?.[labels.job] ?? ""];
  const live = allOwned(observed.workspaces).filter(lacksTtl);
  const saved = live.filter((one) => archiveToMove(one) && archiveToMove(one) === jobOf(one)?.savedFiles);
  const resumed = live.filter((one) => one.spec.save && !saved.includes(one) && jobOf(one)?.phase !== "Suspended");
  return { abandoned, unneeded: unneeded.filter((one) => !saved.includes(one)), reclaimed, saved, resumed };
}
