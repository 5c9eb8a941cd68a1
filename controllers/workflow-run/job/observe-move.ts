import { savesWorkspaces } from "#api/runtimes/spec.ts";
import { hasJobEnded } from "#api/workspaces/job-end.ts";
import { hasIsolatedPod } from "#api/workspaces/pod.ts";
import { archiveToMove, holdsRuns } from "#api/workspaces/save.ts";
import type { jobMachine } from "#machines/job/machine.ts";
import { releaseAfterMs } from "#machines/job/move.ts";
import type { Observers } from "#machines/lib/observe.ts";
import { parseTime } from "#util/time.ts";
import { bytesOf, moveBytes } from "#workflows/runs/status-budget.ts";
import { ifOwned } from "../run/context.ts";
import { currentRunName } from "./backlog.ts";
import { budgetOf, type JobContext } from "./context.ts";
import { isMoving, isSuperseded, whyFilesLost, workspaceOf } from "./workspace.ts";

/** The observers for moving a job to another Pod. */
export const moveObservers: Observers<typeof jobMachine, JobContext> = {
  WORKSPACE_SAVED(context, job) {
    const workspace = ifOwned(workspaceOf(context, job));
    // A workspace that has a TTL can still discard its save.
    if (workspace === undefined || hasJobEnded(workspace)) return undefined;

    const archive = archiveToMove(workspace);
    if (archive === undefined || archive === job.savedFiles) return undefined;

    const { reason = "PodDeletion", image } = workspace.status?.save ?? {};
    const isStatusFull = !budgetOf(context).fits(moveBytes + bytesOf(image));
    return { archive, reason, image, ...(isStatusFull && { isStatusFull }), now: context.now };
  },
  RESTORE_DUE(context, job) {
    if (job.savedFiles === undefined || currentRunName(job) === undefined) return undefined;
    return workspaceOf(context, job).kind === "absent" && whyFilesLost(context, job) === undefined ? {} : undefined;
  },
  RESTORE_STARTED(context, job) {
    const workspace = job.savedFiles === undefined ? undefined : ifOwned(workspaceOf(context, job));
    if (!workspace || workspace.spec.restoreFrom?.archive !== job.savedFiles) return undefined;
    if (archiveToMove(workspace) || isSuperseded(workspace, job)) return undefined;
    return {
      image: context.runtimeOf(workspace.spec.runtime)?.spec.template.spec.containers[0]?.image,
      now: context.now,
    };
  },
  SAVE_PROBLEM(context, job) {
    const message = ifOwned(workspaceOf(context, job))?.status?.save?.error;
    if (message === job.cannotMove) return undefined;
    return message === undefined || budgetOf(context).fits(bytesOf({ cannotMove: message })) ? { message } : undefined;
  },
  GATE_WAITING(context, job) {
    const workspace = ifOwned(workspaceOf(context, job));
    if (workspace?.status?.phase !== "Bound" || workspace.spec.save || hasIsolatedPod(workspace)) return undefined;

    const since = parseTime(job.steps?.find(({ phase }) => phase === "Suspended")?.startTime);
    if (since === undefined || !savesWorkspaces(context.runtimeOf(workspace.spec.runtime)?.spec)) return undefined;

    context.hasPassed(since + releaseAfterMs); // sets the timer for the guard
    return { waitedMs: context.now - since };
  },
};

/** A stopped job must end even if its Runtime never gets another Pod. An agent tries a restore for the same time. */
const maxFileWaitMs = 3_600_000;

/** Whether the current step is waiting for a save, for a new Pod, or for a restore. */
export function awaitsFiles(context: JobContext): boolean {
  const workspace = ifOwned(workspaceOf(context));
  if (!isMoving(context) && !(workspace && holdsRuns(workspace))) return false;

  const name = currentRunName(context.jobStatus);
  if (name === undefined) return false;

  const run = ifOwned(context.runs.get(name));
  if (!["Pending", "Scheduled"].includes(run?.status?.phase ?? "Pending")) return false;

  // The step gets its Run only after the saved workspace has been deleted.
  const since = parseTime(run ? run.metadata.creationTimestamp : workspace?.metadata.deletionTimestamp);
  return since !== undefined && !context.hasPassed(since + maxFileWaitMs);
}
