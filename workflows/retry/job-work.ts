/** Describes the work of a job in a new attempt, and the work that a finished job has left. */

import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { failsRun } from "#machines/work/derive.ts";
import { instanceKey } from "../matrix/matrix.ts";
import { memberOf } from "../values/values.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

/** An instance of a matrix in the new attempt. */
export interface RerunInstance {
  readonly values: Readonly<Record<string, unknown>>;
  /** Id of the instance that previously had these values, if any. */
  readonly from?: string;
  /** Whether the instance runs again. Otherwise, it is kept unchanged. */
  readonly runs: boolean;
}

/**
 * How a job runs again, either in full or as these matrix instances. Its other previous instances remain only in the
 * history.
 */
export type Rerun = "all" | readonly RerunInstance[];

/** The jobs that run again, by ID and in graph order. */
export type RetrySet = ReadonlyMap<string, Rerun>;

/** Returns the ids of a matrix job's instances in its status. */
export function instanceKeys(jobs: Jobs, id: string): string[] {
  return Array.from({ length: memberOf(jobs, id)?.instances ?? 0 }, (_, index) => instanceKey(id, index));
}

/** A job that a user has skipped counts as done. */
export const neverRan = (status: JobStatus | undefined): boolean => status?.phase === "Skipped" && !status.continued;

export const hasWorkLeft = (status: JobStatus | undefined): boolean =>
  status === undefined || !hasEnded(status.phase) || failsRun(status);
