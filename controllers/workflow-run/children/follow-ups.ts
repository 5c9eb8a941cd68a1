import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { JobStatus, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { scriptsOf } from "#api/workflows/job-times.ts";
import { jobIdFinder } from "#api/workflows/moved-instances.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { EvictionThreshold } from "#api/workspaces/eviction.ts";
import { awaitsJobEnd, hasJobEnded } from "#api/workspaces/job-end.ts";
import { archiveToMove } from "#api/workspaces/save.ts";
import { isActive } from "#machines/work/derive.ts";
import { keptFiles, workspaceNameOf } from "#workflows/children/workspace.ts";
import { withdrawnRunOf } from "../job/unready-pod.ts";
import { isSuperseded } from "../job/workspace.ts";
import { allOwned, ifOwned, type ObservedState } from "../run/context.ts";

/** The actions that a stored status implies for objects that no longer belong to a step or job. */
export interface FollowUps {
  /**
   * Child Runs that are no longer needed, because they were replaced or their step was abandoned. They are asked to
   * terminate.
   */
  readonly abandoned: readonly Run[];
  /** The Runs of jobs that leave a Pod that is not ready. They are deleted, unless they have started. */
  readonly withdrawn: readonly Run[];
  /**
   * The workspaces of finished job attempts, and replaced workspaces that hold a Pod. They get their TTL now, and not
   * earlier.
   */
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

/** Returns the Runs that earlier attempts of a job have left in its workspace, and that still need termination. */
export const earlierRunsIn = (runs: readonly Run[], workspaceName: string, attempt: number): Run[] =>
  runs.filter(
    (run) =>
      run.spec.workspace?.name === workspaceName &&
      Number(run.metadata.labels?.[labels.attempt] ?? 1) < attempt &&
      needsTermination(run),
  );

/** Users inspect and retry a job that has ended without success, so its files are kept for as long as possible. */
export function evictionThresholdFor(
  { metadata }: PersistentWorkspace,
  { jobs }: WorkflowRunStatus,
): EvictionThreshold {
  const job = jobs?.[metadata.labels?.[labels.job] ?? ""];
  const isUnsuccessful =
    job !== undefined && hasEnded(job.phase) && job.phase !== "Succeeded" && job.phase !== "Skipped";
  return isUnsuccessful ? "NearlyFull" : "HalfFull";
}

/** Determines which objects a WorkflowRun no longer needs, given the status that was just stored. */
export function followUps(observed: ObservedState, status: WorkflowRunStatus): FollowUps {
  const jobIdOf = jobIdFinder(status.jobs);
  const owned = allOwned(observed.workspaces).map((each) => withJob(each, jobIdOf(each), observed.run, status));
  const select = (matches: (jobWorkspace: JobWorkspace) => boolean) =>
    owned.filter(matches).map(({ workspace }) => workspace);
  return {
    abandoned: abandonedRuns(observed, status),
    withdrawn: withdrawnRuns(observed, status),
    unneeded: select(isUnneeded),
    reclaimed: owned.filter(isReclaimed).map(({ workspace, job }) => ({ workspace, attempt: job?.attempt ?? 1 })),
    saved: select(isSaved),
    resumed: select(isResumed),
  };
}

function abandonedRuns({ runs }: ObservedState, status: WorkflowRunStatus): Run[] {
  const wanted = new Set<string>();
  for (const job of Object.values(status.jobs ?? {})) {
    if (hasEnded(job.phase)) continue;

    for (const step of (job.steps ?? []).flatMap((jobWorkspace) => [jobWorkspace, ...(jobWorkspace.steps ?? [])])) {
      if (isActive(step) && step.runName !== undefined) wanted.add(step.runName);
    }
  }

  return allOwned(runs).filter((run) => needsTermination(run) && !wanted.has(run.metadata.name));
}

const withdrawnRuns = ({ runs }: ObservedState, { jobs = {} }: WorkflowRunStatus): Run[] =>
  Object.values(jobs)
    .filter(({ phase }) => phase === "Running")
    .flatMap(scriptsOf)
    .flatMap((step) => withdrawnRunOf(step) ?? [])
    .flatMap((name) => ifOwned(runs.get(name)) ?? []);

/** A workspace, and its job. */
interface JobWorkspace {
  readonly workspace: PersistentWorkspace;
  readonly run: WorkflowRun;
  readonly jobId: string;
  /** Undefined for an instance that is no longer in its matrix. */
  readonly job: JobStatus | undefined;
  /** Whether the attempt in the workspace's label has ended. */
  readonly hasFinished: boolean;
}

function withJob(
  workspace: PersistentWorkspace,
  jobId: string,
  run: WorkflowRun,
  status: WorkflowRunStatus,
): JobWorkspace {
  const attempt = workspace.metadata.labels?.[labels.attempt] ?? 1;
  const job = status.jobs?.[jobId];
  const hasFinished = job ? hasEnded(job.phase) || Number(attempt) < (job.attempt ?? 1) : hasEnded(status.phase);
  return { workspace, run, jobId, job, hasFinished };
}

const isUnneeded = (jobWorkspace: JobWorkspace): boolean =>
  awaitsJobEnd(jobWorkspace.workspace) &&
  (jobWorkspace.hasFinished || isReplaced(jobWorkspace)) &&
  !isReused(jobWorkspace) &&
  !isSaved(jobWorkspace);

const isReclaimed = (jobWorkspace: JobWorkspace): boolean =>
  isReused(jobWorkspace) && (jobWorkspace.hasFinished || hasJobEnded(jobWorkspace.workspace));

function isSaved({ workspace, job }: JobWorkspace): boolean {
  if (job?.savedFiles === undefined || workspace.metadata.deletionTimestamp !== undefined) return false;
  return isSuperseded(workspace, job) || archiveToMove(workspace) === job.savedFiles;
}

const isResumed = (jobWorkspace: JobWorkspace): boolean =>
  awaitsJobEnd(jobWorkspace.workspace) &&
  jobWorkspace.workspace.spec.save === true &&
  !isSaved(jobWorkspace) &&
  jobWorkspace.job?.phase !== "Suspended";

/** Whether an unfinished job uses the workspace again, after a Retry from its failed step. */
function isReused({ workspace, run, jobId, job }: JobWorkspace): boolean {
  if (job === undefined || hasEnded(job.phase) || keptFiles(job) === undefined || isSuperseded(workspace, job))
    return false;
  return workspace.metadata.name === workspaceNameOf(run, jobId, job);
}

/** Whether the workspace holds a Pod, although its job now uses a workspace with another name. */
function isReplaced({ workspace, run, jobId, job }: JobWorkspace): boolean {
  if (job?.collision === undefined || workspace.status?.phase !== "Bound") return false;

  const earlierNames = Array.from({ length: job.collision }, (_, collision) =>
    workspaceNameOf(run, jobId, { ...job, collision }),
  );
  return earlierNames.includes(workspace.metadata.name);
}
