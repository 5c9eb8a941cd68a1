/** The status updates of a WorkflowRun's transitions, as pure functions from the old fields to the new fields. */

import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type {
  ActionHistoryEntry,
  AppliedAction,
  ConcurrencyStatus,
  JobStatus,
  Trigger,
  WorkflowRunStatus,
} from "#api/kinds/workflow-run.ts";
import type { RunSources } from "#api/kinds/workflow-source.ts";
import type { Condition } from "#api/meta.ts";
import { type ConditionState, findCondition } from "#api/status/conditions.ts";
import type { Reason } from "#api/status/reasons.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { countedJobs } from "#api/workflows/shown-jobs.ts";
import { countJobs, waitOf } from "#api/workflows/summary.ts";
import { jsonEqual } from "#util/json.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { jobMachine, jobStatus, newJob, restoreJob } from "../job/machine.ts";
import { type CancelReason, cancelReasons } from "../job/status.ts";
import { withCondition } from "../lib/conditions.ts";
import { step } from "../lib/settle.ts";
import { clip, notSucceeded } from "../lib/text.ts";
import { cannotStartReasons } from "../step/status.ts";
import { failsRun, isUnsuccessful, progressOf, wasReplaced } from "../work/derive.ts";
import { addToActionHistory, withAuthor } from "./action-history.ts";

export { conditionChanged } from "../lib/conditions.ts";

/** A WorkflowRun's status without its phase. */
export type WorkflowRunFields = Omit<WorkflowRunStatus, "phase">;

type Jobs = Record<string, JobStatus>;

/** The reasons why a WorkflowRun cannot start. */
export const invalidReasons = [
  "InvalidWorkflow",
  "WorkflowNotFound",
  "NameCollision",
  "CannotReuse",
] as const satisfies readonly Reason[];
export type InvalidReason = (typeof invalidReasons)[number];

/** The values and artifacts that a run returns. */
export type Outputs = Pick<WorkflowRunFields, "outputs" | "artifacts">;

/** The end time of a run, and the outputs that its jobs wrote until then. */
interface End extends Outputs {
  readonly now: number;
}

interface Cause extends End {
  readonly reason: Reason;
  readonly message: string;
}

/** What a run with `spec.reuse` takes from the earlier run when it starts. */
export interface ReuseStart {
  readonly reuse: ReuseStatus;
  /** The users who chose the inputs of the earlier run. A gate with `excludeSubmitter` excludes them too. */
  readonly authors: readonly string[];
}

/** Lists the jobs and begins the first attempt. */
export function start(
  fields: WorkflowRunFields,
  begin: {
    jobs: readonly string[];
    rulesVersion?: number;
    snapshotRef?: string;
    sources?: RunSources;
    ttlSecondsAfterFinished?: number;
    displayName?: string;
    trigger?: Trigger;
    reused?: ReuseStart;
    now: number;
  },
): WorkflowRunFields {
  const { rulesVersion, snapshotRef, sources, ttlSecondsAfterFinished, displayName, trigger, reused, now } = begin;
  const jobs = Object.fromEntries(begin.jobs.map((id) => [id, newJob()]));
  return {
    ...fields,
    attempt: fields.attempt ?? 1,
    ...(rulesVersion !== undefined && { rulesVersion }),
    ...(displayName && { displayName: clip(displayName, 256) }),
    ...(trigger && { trigger }),
    ...(sources && { sources }),
    ...(reused && { reuse: reused.reuse, inputsChangedBy: reused.authors.reduce<string[]>(withAuthor, []) }),
    ...(snapshotRef !== undefined && { snapshotRef: { name: snapshotRef } }),
    ...(ttlSecondsAfterFinished !== undefined && { ttlSecondsAfterFinished }),
    startTime: timestamp(now),
    jobs,
    progress: progressOf(countedJobs({ ...reused, jobs })),
  };
}

/** The parts of the status that have separate statecharts. */
export interface Members {
  readonly jobs: Jobs;
  readonly concurrency?: ConcurrencyStatus[];
  /** The results of the jobs that fetch Git sources. Only set if they have changed. */
  readonly git?: Pick<WorkflowRunFields, "commit" | "gitSources">;
}

/** Whether {@link setJobs} would change anything. */
export function jobsChanged(fields: WorkflowRunFields, { jobs, concurrency = [], git }: Members): boolean {
  if (git !== undefined) return true;
  return !jsonEqual(fields.jobs ?? {}, jobs) || !jsonEqual(fields.concurrency ?? [], concurrency);
}

export function setJobs(
  { concurrency: _, ...old }: WorkflowRunFields,
  { jobs, concurrency = [], git }: Members,
): WorkflowRunFields {
  const { commit: _commit, gitSources: _sources, ...withoutGit } = old;
  const fields = git === undefined ? old : { ...withoutGit, ...git };
  const progress = progressOf(countedJobs({ ...fields, jobs }));
  return summarized({ ...fields, jobs, progress, ...(concurrency.length > 0 && { concurrency }) });
}

/** Updates the fields that summarize the jobs and the conditions for lists. */
function summarized(old: WorkflowRunFields): WorkflowRunFields {
  const { jobResults: _results, jobCounts: _counts, waiting: _waiting, ...fields } = old;
  const wait = waitOf(fields);
  return {
    ...fields,
    ...countJobs(fields),
    ...(wait && { waiting: { ...wait, message: clip(wait.message) } }),
  };
}

export function succeed(fields: WorkflowRunFields, end: End): WorkflowRunFields {
  return ended(fields, "True", { reason: "RunCompleted", message: "all jobs completed successfully", ...end });
}

/** Ends the run without success. Jobs that have not started never will. */
export function fail(fields: WorkflowRunFields, cause: Cause): WorkflowRunFields {
  const message = clip(cause.message);
  return {
    ...ended(skipRest(fields, { ...cause, message }), "False", { ...cause, message }),
    reason: cause.reason,
    message,
  };
}

/** Ends the run because a job failed. */
export function failByJob(fields: WorkflowRunFields, completion: End): WorkflowRunFields {
  const cause = failureCauseOf(fields.jobs ?? {}) ?? { reason: "JobFailed", message: "a job did not succeed" };
  return fail(fields, { ...cause, ...completion });
}

/** Returns why the run can no longer succeed, based on the first job that failed. Undefined if it can still succeed. */
export function failureCauseOf(
  jobs: Readonly<Record<string, JobStatus>>,
): { readonly reason: Reason; readonly message: string } | undefined {
  const [id, job] = firstFailedJob(jobs) ?? [];
  if (job === undefined) return undefined;
  return { reason: reasonOf(job.reason), message: notSucceeded(`job ${id}`, job) };
}

/** Starts stopping the run, and records the reason. */
function stop(
  fields: WorkflowRunFields,
  { reason, message }: { reason: CancelReason; message: string },
): WorkflowRunFields {
  return { ...fields, reason, message: clip(message) };
}

/** Starts stopping a run that has timed out, and starts the time for its cleanup jobs. */
export function timeOut(
  fields: WorkflowRunFields,
  { message, now }: { message: string; now: number },
): WorkflowRunFields {
  return { ...stop(fields, { reason: "TimedOut", message }), stopTime: timestamp(now) };
}

/** The reason that a run reports for each kind of shutdown. */
const shutdownReasons = { Stop: "Stopped", Terminate: "Terminated" } as const;
export type ExpiredArtifacts = NonNullable<WorkflowRunFields["expiredArtifacts"]>;
export type DeletedArtifacts = NonNullable<WorkflowRunFields["deletedArtifacts"]>;
export type Shutdown = keyof typeof shutdownReasons;

/** Whether a user or a concurrency group has ended this attempt, and not only the calling run. */
export const hasOwnShutdown = ({ shutdown, shutdownInherited }: WorkflowRunFields): boolean =>
  shutdown !== undefined && shutdownInherited !== true;

interface ShutdownRequest {
  readonly shutdown: Shutdown;
  readonly message: string;
  readonly byCaller?: true;
}

/** Records a request and its origin. A Stop never overrides a Terminate, and a caller never hides a decision. */
function withShutdown(fields: WorkflowRunFields, { shutdown, byCaller }: ShutdownRequest): WorkflowRunFields {
  const { shutdownInherited: _, ...rest } = fields;
  return {
    ...rest,
    shutdown: fields.shutdown === "Terminate" ? "Terminate" : shutdown,
    ...(byCaller && !hasOwnShutdown(fields) && { shutdownInherited: true }),
  };
}

/** Starts or continues a shutdown. After a timeout or a Terminate, a Stop keeps the existing reason. */
export function shutDown(fields: WorkflowRunFields, request: ShutdownRequest): WorkflowRunFields {
  const { shutdown, message } = request;
  const marked = withShutdown(fields, request);
  if (shutdown === "Stop" && (fields.reason === "TimedOut" || fields.reason === "Terminated")) return marked;
  return stop(marked, { reason: shutdownReasons[shutdown], message });
}

/** Stops a run whose membership in its concurrency group was cancelled. */
export function leaveGroup(
  fields: WorkflowRunFields,
  { message, isReplaced }: { message: string; isReplaced?: boolean },
): WorkflowRunFields {
  return { ...shutDown(fields, { shutdown: "Stop", message }), ...(isReplaced && { replaced: true }) };
}

/** Handles a shutdown request when there is nothing to wait for. */
export function shutDownNow(fields: WorkflowRunFields, request: End & ShutdownRequest): WorkflowRunFields {
  return fail(withShutdown(fields, request), { ...request, reason: shutdownReasons[request.shutdown] });
}

/** Suspends the run, so that nothing new starts. */
export function suspend(fields: WorkflowRunFields, { now }: { now: number }): WorkflowRunFields {
  const message = "running steps continue, but nothing new starts";
  return withCondition(
    { ...fields, suspended: true },
    { type: "Suspended", status: "True", reason: "Suspended", message },
    now,
  );
}

export function resume(fields: WorkflowRunFields, { now }: { now: number }): WorkflowRunFields {
  const { suspended: _, ...rest } = fields;
  return withCondition(
    rest,
    { type: "Suspended", status: "False", reason: "Resumed", message: "the run was resumed" },
    now,
  );
}

/** Applies `spec.suspend`, and records that it has been applied. */
export function suspendBySpec(fields: WorkflowRunFields, event: { now: number }): WorkflowRunFields {
  return suspend({ ...fields, observedSpecSuspend: true }, event);
}

/** Restarts the run with these jobs. The previous outcome is cleared, and the timeout restarts. */
export function retry(
  fields: WorkflowRunFields,
  nextAttempt: {
    rootAttempt?: number;
    expiredArtifacts?: ExpiredArtifacts;
    deletedArtifacts?: DeletedArtifacts;
    jobs: Jobs;
    inputs?: Record<string, unknown>;
    displayName?: string;
    trigger?: Trigger;
    now: number;
  },
): WorkflowRunFields {
  const {
    reason: _reason,
    message: _message,
    completionTime: _end,
    outputs: _outputs,
    artifacts: _artifacts,
    shutdownInherited: _inherited,
    replaced: _replaced,
    ...left
  } = fields;
  const { shutdown: _shutdown, suspended: _suspended, conditions, observedSpecShutdown: _spec, ...rest } = left;
  const cleared = new Set(["Succeeded", "Finished", "Suspended"]);
  const kept = conditions?.filter(({ type }) => !cleared.has(type)) ?? [];
  const { jobs, inputs, displayName, trigger, now } = nextAttempt;
  return summarized({
    ...rest,
    ...(inputs !== undefined && { inputs }),
    ...(displayName !== undefined && { displayName: clip(displayName, 256) }),
    ...(trigger && { trigger }),
    ...(nextAttempt.rootAttempt && { rootAttempt: nextAttempt.rootAttempt }),
    ...(nextAttempt.expiredArtifacts && { expiredArtifacts: nextAttempt.expiredArtifacts }),
    ...(nextAttempt.deletedArtifacts && { deletedArtifacts: nextAttempt.deletedArtifacts }),
    attempt: (fields.attempt ?? 1) + 1,
    startTime: timestamp(now),
    jobs,
    progress: progressOf(countedJobs({ ...fields, jobs })),
    ...(kept.length > 0 && { conditions: kept }),
  });
}

/** Records the results of WorkflowActions before their status is updated. */
export function record(
  fields: WorkflowRunFields,
  { records, history = [] }: { records: readonly AppliedAction[]; history?: readonly ActionHistoryEntry[] },
): WorkflowRunFields {
  return {
    ...history.reduce(addToActionHistory, fields),
    appliedActions: [...(fields.appliedActions ?? []), ...records],
  };
}

/** Returns whether {@link forgetActions} would remove any record. */
export function hasRecordedAction(fields: WorkflowRunFields, uids: readonly string[]): boolean {
  return fields.appliedActions?.some(({ uid }) => uids.includes(uid)) ?? false;
}

/** Removes the records of WorkflowActions that have been updated or deleted. */
export function forgetActions(fields: WorkflowRunFields, { uids }: { uids: readonly string[] }): WorkflowRunFields {
  const { appliedActions = [], ...rest } = fields;
  const left = appliedActions.filter(({ uid }) => !uids.includes(uid));
  return left.length === 0 ? rest : { ...rest, appliedActions: left };
}

/** Finishes stopping the run, and keeps the recorded reason. */
export function stopped(fields: WorkflowRunFields, completion: End): WorkflowRunFields {
  const reason = cancelReasons.find((each) => each === fields.reason) ?? "TimedOut";
  return fail(fields, { reason, message: fields.message ?? "", ...completion });
}

export interface WorkspaceWait {
  /** Set if a workspace is waiting for a Runtime that does not exist, instead of for a Pod. */
  readonly reason?: "RuntimeNotFound";
  readonly message: string;
}

/** Returns the condition for a run in which a job is waiting for its workspace. */
export function workspaceWaits({ reason, message }: WorkspaceWait): ConditionState {
  return { type: "WorkspaceReady", status: "False", reason: reason ?? "WorkspaceCapacity", message: clip(message) };
}

const workspaceReady = {
  type: "WorkspaceReady",
  status: "True",
  reason: "WorkspaceAvailable",
  message: "the workspaces of all running jobs are available",
} as const satisfies ConditionState;

/** Records that a job is waiting for its workspace. */
export function waitForWorkspace(fields: WorkflowRunFields, event: WorkspaceWait & { now: number }) {
  return summarized(withCondition(fields, workspaceWaits(event), event.now));
}

/** Records that no job is waiting for its workspace any longer. */
export function endWaiting(fields: WorkflowRunFields, { now }: { now: number }): WorkflowRunFields {
  return summarized(withCondition(fields, workspaceReady, now));
}

/** Whether the status reports that a job is waiting for its workspace. */
export function isWaitingForWorkspace(fields: WorkflowRunFields): boolean {
  return findCondition(fields.conditions, "WorkspaceReady")?.status === "False";
}

function ended(
  { concurrency: _, waiting: _waiting, stopTime: _time, ...fields }: WorkflowRunFields,
  succeeded: Condition["status"],
  cause: Cause,
): WorkflowRunFields {
  const { reason, message, now, outputs = {}, artifacts = {} } = cause;
  // No job is waiting for its workspace any longer.
  const conditions = fields.conditions?.filter((each) => each.type !== "WorkspaceReady" || each.status === "True");
  const rest = {
    ...fields,
    ...(conditions !== undefined && { conditions }),
    ...(Object.keys(outputs).length > 0 && { outputs: { ...outputs } }),
    ...(Object.keys(artifacts).length > 0 && { artifacts }),
  };
  const first = withCondition(rest, { type: "Succeeded", status: succeeded, reason, message }, now);
  return withCondition(
    { ...first, completionTime: timestamp(now) },
    { type: "Finished", status: "True", reason, message },
    now,
  );
}

/** Job reasons that describe the run's failure better than JobFailed does. */
function reasonOf(job: string | undefined): Reason {
  return (["WorkspaceLost", ...cannotStartReasons] as const).find((reason) => reason === job) ?? "JobFailed";
}

export function firstFailedJob(jobs: Readonly<Jobs>): [string, JobStatus] | undefined {
  const completedAt = (job: JobStatus) => parseTime(job.completionTime) ?? Number.POSITIVE_INFINITY;
  const failedJobs = Object.entries(jobs).filter(([, job]) => failsRun(job));
  // A skipped job is a consequence, unless a Retry has fixed its cause.
  const causes = failedJobs.filter(([, job]) => isUnsuccessful(job));
  // A replacement must not hide a failure from the caller's `fail-fast`, or from a notification.
  const failures = causes.filter(([, job]) => !wasReplaced(job));
  return ([failures, causes].find(({ length }) => length > 0) ?? failedJobs).sort(
    ([idA, a], [idB, b]) => completedAt(a) - completedAt(b) || (idA < idB ? -1 : 1),
  )[0];
}

/** Skips the jobs that have not started, using their own statechart. */
function skipRest(fields: WorkflowRunFields, cause: Cause): WorkflowRunFields {
  const reason = cancelReasons.find((each) => each === cause.reason);
  const open = Object.entries(fields.jobs ?? {}).filter(([, job]) => !hasEnded(job.phase));
  if (reason === undefined || open.length === 0) return fields;

  const skipped = open.map(([id, job]) => {
    const event = { type: "CANCEL", reason, message: cause.message, now: cause.now } as const;
    return [id, jobStatus(step(jobMachine, restoreJob(job), event).snapshot)] as const;
  });
  return setJobs(fields, { jobs: { ...fields.jobs, ...Object.fromEntries(skipped) } });
}
