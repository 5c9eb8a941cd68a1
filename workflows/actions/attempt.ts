/**
 * The terms that Retry and Skip share. Both begin another *attempt* of a run. The jobs in the *retry set* are
 * *reopened*, and all other jobs are *kept*. A reopened job can still keep part of its work: its finished steps, its
 * Batch or its child run.
 */
import type { ArtifactLifetime } from "#api/artifacts/expiry.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KeptSteps, Reopening } from "#machines/job/status.ts";
import type { PartialJob } from "#machines/workflow-action/partial-jobs.ts";
import type { RunValues, WorkflowPlan } from "../plan.ts";
import type { RetrySet } from "../retry/job-work.ts";

export type RetryOptions = NonNullable<WorkflowActionSpec["retry"]>;

/** The values that are the same for a run and for the runs that it has called. */
export interface FamilyContext extends EarlierWork {
  /** The new attempt of the top-level run. */
  readonly rootAttempt: number;
  readonly rootLifetime: ArtifactLifetime;
  readonly now: number;
}

/** The inputs for decisions about the next attempt of one run. */
export interface NextAttemptContext extends FamilyContext {
  readonly run: WorkflowRun;
  readonly plan: WorkflowPlan;
  /** The statuses of the last attempt. */
  readonly jobs: Readonly<Record<string, JobStatus>>;
  readonly set: RetrySet;
  readonly changedInputs: ReadonlySet<string>;
  /** The jobs whose gates must ask again, because a later job gets a new value. */
  readonly unapproved: readonly string[];
  /** The values that expressions see in the new attempt. */
  readonly values: RunValues;
  /** Empty for a Skip. */
  readonly options: RetryOptions;
}

/** The result of those decisions. The maps are keyed by the ID of a job or an instance. */
export interface AttemptPlan {
  readonly context: NextAttemptContext;
  /** The statuses with which the new attempt begins. */
  readonly nextJobs: Record<string, JobStatus>;
  /** An entry is undefined if all items must run again. */
  readonly keptBatches: ReadonlyMap<string, Reopening["batch"]>;
  readonly keptSteps: ReadonlyMap<string, KeptSteps>;
  readonly keptCalls: ReadonlyMap<string, AttemptPlan>;
  /** The jobs whose finished work `fromFailedStep` asks to keep, at every depth. */
  readonly partialJobs: readonly PartialJob[];
}

export const nextNumber = ({ status }: WorkflowRun): number => (status?.attempt ?? 1) + 1;

/**
 * The objects that another attempt of a run can continue, including the objects of the Workflows that it has called.
 */
export interface EarlierWork {
  readonly calledRuns?: readonly WorkflowRun[];
  readonly batches?: readonly Batch[];
  readonly jobWorkspaces?: readonly PersistentWorkspace[];
  /** Includes the sessions in those workspaces. */
  readonly workspaceRuns?: readonly Run[];
  /** The Workflows and Actions that have changed since the run started. Another attempt does not get these changes. */
  readonly changedTemplates?: readonly string[];
  /** The later run that has reused this run. Another attempt would repeat its work. */
  readonly continuation?: WorkflowRun | undefined;
}
