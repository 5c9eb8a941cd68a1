import type { ActionHistoryEntry, AppliedAction, JobStatus, Trigger } from "#api/kinds/workflow-run.ts";
import type { RunSources } from "#api/kinds/workflow-source.ts";
import type { OutputsFailedReason } from "../job/status.ts";
import type { ParentEnding } from "./parent.ts";
import type { ReuseFacts } from "./reuse.ts";
import type * as updates from "./status.ts";

/** The workflow-run controller sends every event. `now` is milliseconds since the epoch. */
export type WorkflowRunEvent =
  /** The workflow references templates, and their snapshot does not exist yet. `name` is the name for the snapshot. */
  | { type: "FREEZE"; name: string }
  /** The graph is known. `jobs` lists the job IDs, and `snapshotRef` names the snapshot, if there is one. */
  | {
      type: "START";
      jobs: readonly string[];
      rulesVersion?: number;
      snapshotRef?: string;
      sources?: RunSources;
      ttlSecondsAfterFinished?: number;
      displayName?: string;
      trigger?: Trigger;
      reused?: updates.ReuseStart;
      now: number;
    }
  /** What a run with `spec.reuse` has found out about the earlier run. */
  | ({ type: "REUSE_SEEN" } & ReuseFacts)
  /** The workflow is invalid, or refers to something that does not exist. */
  | { type: "INVALID"; reason: updates.InvalidReason; message: string; now: number }
  /** The updated jobs and concurrency group entries, as computed by their statecharts. */
  | ({ type: "JOBS" } & updates.Members)
  /** Derived: every job succeeded (see derive.ts). `outputs` are the run's outputs. */
  | ({ type: "JOBS_SUCCEEDED"; now: number } & updates.Outputs)
  /** Every job succeeded, but an output of the run has no value or is too large. */
  | ({
      type: "OUTPUTS_FAILED";
      reason: OutputsFailedReason | "ArtifactMissing" | "ArtifactAmbiguous";
      message: string;
      now: number;
    } & updates.Outputs)
  /** Derived: every job finished, and at least one did not succeed. */
  | ({ type: "JOB_FAILED"; now: number } & updates.Outputs)
  /** Derived: the run is stopping, and every job has ended. */
  | ({ type: "JOBS_ENDED"; now: number } & updates.Outputs)
  /** The job that started this nested run is stopping, or no longer waits for the run. */
  | ({ type: "PARENT_ENDING" } & ParentEnding)
  /** The run's membership in its concurrency group was cancelled. A deadlock or an invalid group is not a replacement. */
  | { type: "SUPERSEDED"; message: string; isReplaced?: boolean; now: number }
  /** The run exceeded spec.timeout, without the time that its jobs have lost to outages. */
  | { type: "TIME_OUT"; message: string; now: number }
  /** A stop was requested, and cleanup jobs can still run. */
  | { type: "STOP"; message: string; now: number }
  /** Immediate termination was requested. */
  | ({ type: "TERMINATE"; message: string; now: number } & updates.Outputs)
  /** A suspend was requested, so nothing new may start. */
  | { type: "SUSPEND"; now: number }
  /** A resume was requested. */
  | { type: "RESUME"; now: number }
  /** spec.suspend is true. */
  | { type: "SPEC_SUSPEND"; now: number }
  /**
   * A finished run is retried. `jobs` includes a new attempt of each job that reruns. `inputs` is set if the inputs
   * changed. `rootAttempt` is set if a child run follows a Retry of its caller.
   */
  | {
      type: "RETRY";
      rootAttempt?: number;
      expiredArtifacts?: updates.ExpiredArtifacts;
      deletedArtifacts?: updates.DeletedArtifacts;
      jobs: Record<string, JobStatus>;
      inputs?: Record<string, unknown>;
      displayName?: string;
      trigger?: Trigger;
      now: number;
    }
  /** The results of the WorkflowActions that this reconcile processed, to be stored together with their effects. */
  | { type: "RECORD_ACTIONS"; records: readonly AppliedAction[]; history?: readonly ActionHistoryEntry[] }
  /** A live read has confirmed that these WorkflowActions have their status written or were deleted. */
  | { type: "FORGET_ACTIONS"; uids: readonly string[] }
  /** A running job is waiting for its workspace. */
  | { type: "WORKSPACE_WAITS"; reason?: "RuntimeNotFound"; message: string; now: number }
  /** No running job is waiting for its workspace any longer. */
  | { type: "WORKSPACE_READY"; now: number };

export type WorkflowRunEffect =
  /** Create the snapshot of the referenced templates. */
  { type: "createSnapshot"; name: string };
