/** What the rules know about a finished run. `workflows/retry/rerun-facts.ts` observes it. */

/** The ways to continue a finished run. */
export type Verb = "Retry" | "Skip" | "Reuse";

/** A whole job, or a part of it, such as some instances of its matrix. */
export type Work<Part = unknown> = "all" | Part;

/** Whether a job gets a new result, according to the decisions so far. */
export type Reopens = (id: string) => boolean;

/** A job that can run after a failure, and can therefore reverse work. */
export interface CleanupFacts {
  /** The direct and indirect dependencies. */
  readonly ancestors: readonly string[];
  /** The dependencies that have run, and after which this job has run. */
  readonly ranAfter?: readonly string[];
  /** Whether its condition would be false if the reopened jobs succeeded. */
  readonly isRollback?: (reopens: Reopens) => boolean;
}

/** The difference between a job and its result in the earlier run. Each string is a clause of the plan. */
export interface ReuseFacts {
  /** Why there is no result to keep, whichever other jobs run. */
  readonly obstacle?: string | undefined;
  /** It contained a gate in the earlier run. */
  readonly hadGate?: boolean;
  /** The first thing that has changed, such as `input region`. */
  readonly changed?: string | undefined;
  /** How the result is outdated. It is absent if a user has made or accepted every change. */
  readonly outdated?: string | undefined;
  /** The user has named the job in `keep`. */
  readonly isAccepted?: boolean;
  /** A job that decides from the result whether a gate asks. */
  readonly gateReader?: string | undefined;
  /** An input with a webhook sender's text, which the job may have read and the new run replaces. */
  readonly untrustedInput?: string | undefined;
  /** The jobs that have undone its work, and whether they still name it in `undoes`. */
  readonly undoneBy?: readonly { readonly id: string; readonly stillUndoes: boolean }[];
  /** The jobs that can download the artifacts of the Workflow that it calls. */
  readonly downloadedBy?: readonly string[];
}

export interface RerunJob<Part = unknown> extends CleanupFacts, ReuseFacts {
  readonly id: string;
  readonly needs: readonly string[];
  /** The work that a Skip selects. */
  readonly skipped?: Work<Part> | undefined;
  /** A Skip selects the job, and none of its instances has to run again. */
  readonly isWhollySkipped?: boolean;
  /** The work that did not succeed, or that a Retry selects or gives another input. */
  readonly requested?: Work<Part> | undefined;
  /** The work that a Stop or a replacement has prevented. */
  readonly stopped?: Work<Part> | undefined;
  /** It contains a gate, at any depth. */
  readonly hasGate?: boolean;
  readonly hasApprovers?: boolean;
  /** It was skipped, but not by a user. */
  readonly neverRan?: boolean;
  /** It was cancelled or never ran, so its gates may have no answer. */
  readonly isUndecided?: boolean;
  /** It reads an input that a Retry changes, or an output that a Skip supplies. */
  readonly usesNewValue?: boolean;
  /** The Git source was not fetched, and the job fetches it, or needs its files or its commit. */
  readonly lacksSource?: boolean;
  /** It compares the sources for a run that has no plan yet. */
  readonly isComparison?: boolean;
  /** It runs after a failure or a Stop, and may have something left to clean up. */
  readonly isCleanup?: boolean;
  /** Its condition has skipped it, and is true now. */
  readonly isNoLongerExcluded?: boolean;
  /** A user has skipped it, and it has no condition and undoes nothing. */
  readonly staysSkipped?: boolean;
  readonly undoes?: readonly string[] | undefined;
  /** Whether the failure of a dependency would keep it from running, but its cancellation might not. */
  readonly toleratesCancellationOf?: (dependency: string, reopens: Reopens) => boolean;
}

/** The state of the planner, as a rule sees it. */
export interface Planning {
  readonly verb: Verb;
  /** Every job comes after the jobs that it needs. */
  readonly jobs: readonly RerunJob[];
  readonly reopens: Reopens;
  /** Whether a job gets a new result, and a Skip does not supply all of it. */
  readonly runs: Reopens;
}
