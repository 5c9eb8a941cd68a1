import type { AppliedAction, JobStatus } from "#api/kinds/workflow-run.ts";
import type { OutputsFailedReason } from "./job-status.ts";
import type * as moves from "./workflow-run-status.ts";

/** `now` is milliseconds since the epoch everywhere; the workflow-run controller fires every event. */
export type WorkflowRunEvent =
  /** Templates are referenced and their frozen copy does not exist yet; `name` is the name it is to have. */
  | { type: "FREEZE"; name: string }
  /** The graph is known: `jobs` are the ids of its jobs, `snapshotRef` names the frozen copy if there is one. */
  | { type: "START"; jobs: readonly string[]; snapshotRef?: string; displayName?: string; now: number }
  /** It cannot be run as it is written, or what it refers to does not exist. */
  | { type: "INVALID"; reason: moves.InvalidReason; message: string; now: number }
  /** Its jobs, and its places in concurrency groups, as their machines left them. */
  | ({ type: "JOBS" } & moves.Members)
  /** Derived: every job ended well (see derive.ts); `outputs` are the run's own. */
  | { type: "JOBS_SUCCEEDED"; outputs?: Record<string, string>; now: number }
  /** Every job ended well, but an output of the run has no value or does not fit. */
  | { type: "OUTPUTS_FAILED"; reason: OutputsFailedReason; message: string; now: number }
  /** Derived: every job ended, not all of them well. */
  | { type: "JOB_FAILED"; outputs?: Record<string, string>; now: number }
  /** Derived: it is stopping and every job has ended. */
  | { type: "JOBS_ENDED"; outputs?: Record<string, string>; now: number }
  /** It has taken longer than spec.timeout. */
  | { type: "TIME_OUT"; message: string; outputs?: Record<string, string>; now: number }
  /** Somebody wants it to end; jobs that clean up may still run. `bySpec`: asked for by spec.shutdown. */
  | { type: "STOP"; message: string; bySpec?: true; now: number }
  /** Somebody wants it to end at once. */
  | { type: "TERMINATE"; message: string; outputs?: Record<string, string>; bySpec?: true; now: number }
  /** Nothing new is to start. */
  | { type: "SUSPEND"; now: number }
  /** It is to go on. */
  | { type: "RESUME"; now: number }
  /** spec.suspend is true, and was not when it was last honoured. */
  | { type: "SPEC_SUSPEND"; now: number }
  /** spec.suspend is not true any more. */
  | { type: "SPEC_RESUME"; now: number }
  /**
   * It is to go on after its end: `jobs` with another attempt of each that runs again; `inputs` are those of the new attempt, if it has
   * others; `suspend` and `shutdown` as the spec has them.
   */
  | {
      type: "RETRY";
      jobs: Record<string, JobStatus>;
      inputs?: Record<string, unknown>;
      suspend?: boolean;
      shutdown?: moves.Shutdown;
      now: number;
    }
  /** What this pass made of WorkflowActions: to be stored together with the effects. */
  | { type: "RECORD_ACTIONS"; records: readonly AppliedAction[] }
  /** Recorded actions whose own status is written, or that are gone, as a live read has confirmed. */
  | { type: "FORGET_ACTIONS"; uids: readonly string[] }
  /** A running job waits for a place for its files. */
  | { type: "WORKSPACE_WAITS"; message: string; now: number }
  /** No running job waits for that any more. */
  | { type: "WORKSPACE_READY"; now: number };

export type WorkflowRunEffect =
  /** Create the frozen copy of the templates that are referenced. */
  { type: "createSnapshot"; name: string };
