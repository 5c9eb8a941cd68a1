/** Decides when a job of any kind starts, is skipped or is retried. */

import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { selectsFailure } from "#api/runs/spec.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { stay } from "../lib/observe.ts";
import { write } from "../lib/write.ts";
import type { CannotStartReason } from "../step/status.ts";
import { firstFailure, wasInterrupted } from "../work/derive.ts";
import { type Cause, facts, type IfResult, ifGuards, type Update } from "../work/start.ts";
import { type Adopting, adoptGuards, adoptsResult } from "./adopt.ts";
import { type CancelFacts, cancelGuards, queuedCancelGuards, skipsWaiting } from "./cancel.ts";
import { isOutsideGithubJobs, isOutsideOnlyJobs, type JobSelection, notSelectedMessage } from "./selection.ts";
import * as updates from "./status.ts";

export interface Needs {
  /** The phases of the direct and indirect dependencies. */
  readonly needs: readonly JobStatus["phase"][];
  /** The Workflow has a Git source, and the run does not know its commit yet. */
  readonly isSourcePending?: boolean;
  /** The run reuses an earlier run, and its plan is not confirmed yet. */
  readonly isReusePending?: boolean;
  /** Present if the run was started for some of its jobs only. */
  readonly selection?: JobSelection;
  readonly now: number;
}

/** What may have changed since the reused run. */
export interface Comparison {
  readonly isSameSource: boolean;
  /** A job of this run reads a ConfigMap. */
  readonly readsConfigMaps: boolean;
  /** A job of the reused run has used installed packages. */
  readonly usedInstallations: boolean;
}

export interface JobIf extends IfResult {
  /** The direct dependencies, followed by the indirect dependencies. */
  readonly dependencies: readonly (Pick<JobStatus, "phase" | "continued"> & { readonly id: string })[];
  /**
   * For the job, or for each instance of a matrix, why the run's filters exclude its platform or matrix values. Absent
   * if they exclude nothing.
   */
  readonly exclusions?: readonly (string | undefined)[];
  /** Present for the job that fetches a Git source, if the run already has that source. */
  readonly fetchedCommit?: string;
  /** Present for the job that compares a run with the run that it reuses. */
  readonly comparison?: Comparison;
  /** Present if a concurrency group has replaced a dependency: the value of `if` when `cancelled()` is true. */
  readonly valueIfCancelled?: boolean;
  readonly isSuspended: boolean;
  /** The job will never get its turn in its concurrency group. */
  readonly isRejectedByGroup?: boolean;
}

/** How a job depends on the Workflow's Git source. */
export interface CommitUse {
  /** The job starts with the files of the source. */
  readonly receivesFiles: boolean;
  /** An expression of the job reads `run.commit`. */
  readonly readsCommit: boolean;
  /** The job's `if` has a status function, or reads `run.commit`. */
  readonly expectsFailure: boolean;
  /** A step uses `actions/checkout`. With an empty ref, the step would fetch the default branch. */
  readonly hasCheckout: boolean;
}

/** The cause of a failure before the job starts. */
interface StartFailure {
  readonly message: string;
  readonly continued?: boolean;
  readonly now: number;
}

const groupFailureReasons = ["ConcurrencyDeadlock", "ExpressionFailed"] as const;

export interface GroupRejection extends StartFailure {
  readonly reason: "Superseded" | (typeof groupFailureReasons)[number];
}

/** The capacity for starting another job. A limit is absent if it is not set. */
export interface Slots {
  readonly jobs: { readonly running: number; readonly limit?: number | undefined };
  readonly instances?: { readonly running: number; readonly limit: number } | undefined;
  readonly isSuspended: boolean;
  /** The run has to end, and is notified later in this reconcile. */
  readonly isAboutToEnd: boolean;
}

type SlotFacts = Slots & { readonly isBackingOff: boolean };

/** The events of every kind of job. The kinds differ in the reasons why they cannot start. */
export type CommonJobEvent<StartReason extends CannotStartReason = "ExpressionFailed"> =
  /** The run, the matrix or the concurrency group asks the job to stop. */
  | ({ type: "CANCEL"; now: number } & CancelFacts)
  /** The phases of the direct and indirect dependencies. */
  | ({ type: "NEEDS_SEEN" } & Needs)
  /** The value of `if`, and the results of the job's dependencies. */
  | ({ type: "IF_EVALUATED" } & JobIf)
  /** The run will not get its Git source. */
  | ({ type: "SOURCE_FAILED" } & CommitUse & StartFailure)
  /** An expression or artifact that the job needs has no value, or the job does not fit into the status. */
  | ({ type: "CANNOT_START"; reason: StartReason } & StartFailure)
  /** A Skip WorkflowAction has selected the job, and has reopened it in the same status write. */
  | ({ type: "SKIP_REQUESTED" } & updates.Skipping)
  /** The plan of a run with `spec.reuse` keeps the job's earlier result. */
  | ({ type: "ADOPT" } & Adopting)
  /** A Retry or Skip WorkflowAction has selected the job. */
  | ({ type: "RETRY_REQUESTED" } & updates.Reopening);

/** The events of a job that occupies a slot. */
export type QueueEvent =
  /** The job has a concurrency group, and does not hold it. */
  | { type: "GROUP_NOT_HELD" }
  /** The job will never get its turn in its concurrency group. */
  | ({ type: "GROUP_REJECTED" } & GroupRejection)
  /** A newer member of its concurrency group has replaced the job. */
  | { type: "SUPERSEDED" }
  /** The number of running jobs and instances, and their limits. */
  | ({ type: "SLOTS_SEEN" } & SlotFacts);

/** Join the job's concurrency group as soon as a slot is free. */
export type JoinGroup = { type: "joinGroup" };

const firstUnsuccessful = ({ dependencies }: JobIf) =>
  dependencies.find(({ phase, continued }) => hasEnded(phase) && phase !== "Succeeded" && continued !== true);

/** Whether the run may start another job. */
export function hasFreeSlot({ jobs, instances, isSuspended, isAboutToEnd }: Slots): boolean {
  return (
    !isSuspended &&
    !isAboutToEnd &&
    [jobs, instances].every((each) => each?.limit === undefined || each.running < each.limit)
  );
}

/**
 * Whether `retry` selects the failure and allows another attempt, and the work was not rejected, stopped or replaced.
 */
export function hasAttemptsLeft(status: updates.JobFields, end: updates.RetryFacts): boolean {
  const { retry, isEnding, noRetry, childFailures = [] } = end;
  if (retry === undefined || isEnding || noRetry || wasInterrupted(status)) return false;

  const failures = childFailures.length > 0 ? childFailures : [firstFailure(status)];
  return updates.attemptsMade(status) < retry.attempts && failures.every((failure) => selectsFailure(retry, failure));
}

export const needsGuards = {
  ...ifGuards,
  ...cancelGuards,
  ...adoptGuards,
  /** The run reuses an earlier run, and its plan is not confirmed yet. */
  reuseIsPending: (_: unknown, { isReusePending = false }: Needs) => isReusePending,
  /** The author wrote the job, and `spec.onlyJobs` names neither the job nor a job that depends on it. */
  isOutsideOnlyJobs: (_: unknown, { selection }: Needs) => selection !== undefined && isOutsideOnlyJobs(selection),
  /** A GitHub workflow that is not called by another workflow has `github.onlyJobs`, which does not name the job. */
  isOutsideGithubJobs: (_: unknown, { selection }: Needs) => selection !== undefined && isOutsideGithubJobs(selection),
  /** A direct or indirect dependency has not finished, or the Git source is still being fetched. */
  aNeedIsUnfinished: (_: unknown, { needs, isSourcePending = false }: Needs) =>
    isSourcePending || !needs.every(hasEnded),
  /** A direct or indirect dependency did not succeed, and `if` has no status function. */
  unhandledFailureInNeeds: (_: unknown, event: JobIf) => !event.checksStatus && firstUnsuccessful(event) !== undefined,
  /** A concurrency group has replaced a direct or indirect dependency, and `if` is true only while `cancelled()` is false. */
  followsReplacedJob: (_: unknown, { value, valueIfCancelled }: JobIf) => value === true && valueIfCancelled === false,
  /** The run's filters exclude the platform or the matrix values of the job, or of every instance of a matrix. */
  filtersExcludeAll: (_: unknown, { exclusions }: JobIf) => exclusions?.every((each) => each !== undefined) ?? false,
  /** The job gets the source's files, or reads `run.commit` and either checks it out or does not expect a failure. */
  needsSource: (_: unknown, use: CommitUse) =>
    use.receivesFiles || (use.readsCommit && (use.hasCheckout || !use.expectsFailure)),
};

export const implicitJobGuards = {
  /** The job would fetch a Git source that the run already has. */
  sourceIsFetched: (_: unknown, { fetchedCommit }: JobIf) => fetchedCommit !== undefined,
  /** The job would compare two equal sources, and there are no ConfigMaps or installed packages to check. */
  nothingToCompare: (_: unknown, { comparison }: JobIf) =>
    comparison?.isSameSource === true && !comparison.readsConfigMaps && !comparison.usedInstallations,
};

export const queueGuards = {
  ...queuedCancelGuards,
  /** A newer member has taken the job's place in its concurrency group, or the group's line is full. */
  lostItsPlace: (_: unknown, { reason }: GroupRejection) => reason === "Superseded",
  /** A limit on parallel jobs is reached, the run is suspended or about to end, or the next attempt is not due yet. */
  noSlotOrBackingOff: (_: unknown, event: SlotFacts) => !hasFreeSlot(event) || event.isBackingOff,
};

function leaveOut<Event extends { readonly now: number }>(explain: (event: Event) => string | undefined) {
  return (fields: updates.JobFields, event: Event): updates.JobFields =>
    updates.end(fields, { reason: "LeftOut", message: `${explain(event)}`, now: event.now });
}

function skipAfterNeed(fields: updates.JobFields, event: JobIf): updates.JobFields {
  const need = firstUnsuccessful(event);
  const message = `it depends on job ${need?.id}, which ended as ${need?.phase}`;
  return updates.end(fields, { reason: "NeedsNotSucceeded", message, now: event.now });
}

/** The branches of IF_EVALUATED that skip the job. */
export const skipsByIf = [
  {
    guard: { type: "unhandledFailureInNeeds", params: facts<JobIf> },
    target: "Skipped",
    actions: write(skipAfterNeed),
    description: "A job that this job depends on did not succeed.",
    meta: { writer: "controller", reason: "NeedsNotSucceeded" },
  },
  {
    guard: { type: "ifIsFalse", params: facts<JobIf> },
    target: "Skipped",
    actions: write(updates.end, { reason: "ConditionNotMet" }),
    description: "The `if` condition is false.",
    meta: { writer: "controller", reason: "ConditionNotMet" },
  },
  {
    guard: { type: "followsReplacedJob", params: facts<JobIf> },
    target: "Skipped",
    actions: write(updates.end, {
      reason: "ConditionNotMet",
      message: "it depends on a job that was replaced in its concurrency group",
    }),
    description: "A newer run does the work, so only a job with a condition such as `always()` continues.",
    meta: { writer: "controller", reason: "ConditionNotMet" },
  },
  {
    guard: { type: "filtersExcludeAll", params: facts<JobIf> },
    target: "Skipped",
    actions: write(leaveOut(({ exclusions }: JobIf) => exclusions?.[0])),
    description: "The run excludes the job's platform or matrix values.",
    meta: { writer: "controller", reason: "LeftOut" },
  },
] as const;

/** The branches of IF_EVALUATED for the jobs that kruntimes adds to a run. These jobs always have steps. */
export const skipsImplicitJob = [
  {
    guard: { type: "sourceIsFetched", params: facts<JobIf> },
    target: "Skipped",
    actions: write(leaveOut(({ fetchedCommit }: JobIf) => `the run has already fetched commit ${fetchedCommit}`)),
    description: "The run already has the source that the job would fetch.",
    meta: { writer: "controller", reason: "LeftOut" },
  },
  {
    guard: { type: "nothingToCompare", params: facts<JobIf> },
    target: "Skipped",
    actions: write(leaveOut<JobIf>(() => "the source has not changed")),
    description: "Nothing that the job compares can have changed since the reused run.",
    meta: { writer: "controller", reason: "LeftOut" },
  },
] as const;

export const failsByIf = {
  guard: { type: "ifIsInvalid", params: facts<JobIf> },
  target: "Failed",
  actions: write(updates.end, { reason: "ExpressionFailed" }),
  description: "The `if` condition cannot be evaluated.",
  meta: { writer: "controller", reason: "ExpressionFailed" },
} as const;

/** The first transitions of Waiting. */
export const awaitsNeeds = {
  SKIP_REQUESTED: {
    target: "Skipped",
    actions: write(updates.skipByUser),
    description: "A user skipped the job after it had failed. Its dependents continue as if it had succeeded.",
    meta: { writer: "controller", reason: "SkippedByUser" },
  },
  ADOPT: adoptsResult,
  CANCEL: skipsWaiting,
  NEEDS_SEEN: [
    {
      guard: { type: "reuseIsPending", params: facts<Needs> },
      actions: stay,
      description: "The job waits for the plan that decides whether it runs, or adopts its result from an earlier run.",
      meta: { writer: "controller" },
    },
    {
      guard: { type: "isOutsideOnlyJobs", params: facts<Needs> },
      target: "Skipped",
      actions: write(leaveOut<Needs>(() => notSelectedMessage)),
      description: "The run was started for other jobs only, and none of them needs this job.",
      meta: { writer: "controller", reason: "LeftOut" },
    },
    {
      guard: { type: "isOutsideGithubJobs", params: facts<Needs> },
      target: "Skipped",
      actions: write(leaveOut<Needs>(() => notSelectedMessage)),
      description: "The GitHub workflow was started for other jobs only.",
      meta: { writer: "controller", reason: "LeftOut" },
    },
    {
      guard: { type: "aNeedIsUnfinished", params: facts<Needs> },
      actions: stay,
      description:
        "The job waits for the Git source and for all jobs in `needs`, even if one has failed, so that a cleanup job never starts early.",
      meta: { writer: "controller" },
    },
  ],
} as const;

export const awaitsGroup = {
  actions: "joinGroup",
  description: "The job waits for its turn in its concurrency group.",
  meta: { writer: "controller" },
} as const;

/** The branches of GROUP_REJECTED. */
export function endsInGroup(end: Update<updates.JobFields, Cause<CannotStartReason>>) {
  // `continue-on-error` applies only to a failure.
  const cancel: Update<updates.JobFields, GroupRejection> = (fields, { reason, message, now }) =>
    end(fields, { reason, message, now });
  return [
    {
      guard: { type: "lostItsPlace", params: facts<GroupRejection> },
      target: "Cancelled",
      actions: write(cancel),
      description: "The job was replaced before it started. Nothing has failed, so `failure()` is false.",
      meta: { writer: "controller", reason: "Superseded" },
    },
    {
      target: "Failed",
      actions: write(end),
      description: "The job would wait forever in its concurrency group, or the group's settings are invalid.",
      meta: { writer: "controller", reason: groupFailureReasons },
    },
  ] as const;
}

/** The job fails as if it had a failed checkout step, so the author's conditions see a failure. */
export function failsWithoutSource(fail: Update<updates.JobFields, Cause<"SourceFailed">>) {
  return {
    guard: { type: "needsSource", params: facts<CommitUse> },
    target: "Failed",
    actions: write(fail, { reason: "SourceFailed" }),
    description: "The Git source could not be fetched, and the job needs its files or its commit.",
    meta: { writer: "controller", reason: "SourceFailed" },
  } as const;
}

export const awaitsSlot = {
  guard: { type: "noSlotOrBackingOff", params: facts<SlotFacts> },
  actions: stay,
  description:
    "The job waits for a slot under spec.parallelism and max-parallel, for a Resume, or for the time of its next attempt.",
  meta: { writer: "controller" },
} as const;

/** The parent state of a job's terminal phases. */
export const finished = {
  description: "The job has finished. Only a Retry or Skip WorkflowAction reopens it.",
  on: {
    RETRY_REQUESTED: {
      target: "Waiting",
      actions: write(updates.reopen),
      description:
        "A Retry or Skip WorkflowAction selected the job. The attempt moves to the job's history, and the next attempt starts with new steps. With `fromFailedStep`, the job keeps its workspace and the steps before the failed step.",
      meta: { writer: "controller", reopens: true },
    },
  },
} as const;
