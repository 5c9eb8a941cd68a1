/** Reads what a run has adopted from earlier runs. */

import { listOf } from "#util/list-of.ts";
import type { PlannedJob } from "../kinds/workflow-reuse.ts";
import type { WorkflowRun, WorkflowRunStatus } from "../kinds/workflow-run.ts";
import { hasEnded } from "./phases.ts";

type Status = Pick<WorkflowRunStatus, "reuse" | "jobs">;

/** The ID of the job that finds the changed files of the source. */
export const compareJobId = "compare-source";

/**
 * Returns the jobs whose kept results are older than their code or inputs. A job that a Retry has run since then no
 * longer counts.
 */
export function outdatedJobs(status: Status = {}): PlannedJob[] {
  const { reuse, jobs = {} } = status;
  // A Retry of the failed items continues the Batch, which can have kept items.
  const hasOldItems = ({ id, keptItems }: PlannedJob) =>
    keptItemsOf(status, id) ?? (keptItems && jobs[id]?.opened?.batch);
  const adopted = new Set(Object.entries(jobs).flatMap(([key, { origin }]) => (origin ? key.split(".", 1) : [])));
  return reuse?.jobs?.filter((job) => job.changes !== undefined && (adopted.has(job.id) || hasOldItems(job))) ?? [];
}

/** Returns the items that a new Batch of a job keeps. After a Retry of the job, a new Batch runs all items. */
export function keptItemsOf({ reuse, jobs }: Status = {}, id: string): PlannedJob["keptItems"] {
  const kept = reuse?.jobs?.find((planned) => planned.id === id)?.keptItems;
  return kept && (jobs?.[id]?.opened?.runAttempt ?? 1) <= kept.runAttempt ? kept : undefined;
}

/** Returns a warning that names the outdated results of a run, if it has any. */
export function outdatedWarning(status: Status | undefined): string | undefined {
  const outdated = outdatedJobs(status);
  if (outdated.length === 0) return undefined;

  const ids = outdated.map(({ id }) => id);
  const changes = new Set(outdated.flatMap((job) => job.changes ?? []));
  return `the results of ${listOf(ids, ids.length)} come from an earlier run, before changes to ${listOf(changes)}`;
}

/** Returns the UIDs of the earlier runs that have the Runs of a run's adopted jobs, or may still provide them. */
export function originUids({ spec, status }: Pick<WorkflowRun, "spec" | "status">): string[] {
  if (spec.reuse === undefined) return [];

  const isPlanning = status?.reuse?.confirmed !== true && !hasEnded(status?.phase);
  const mayCopyItems = !hasEnded(status?.phase) && status?.reuse?.jobs?.some(({ keptItems }) => keptItems);
  const reused = isPlanning || mayCopyItems ? (status?.reuse?.uid ?? spec.reuse.uid) : undefined;
  const origins = Object.values(status?.jobs ?? {}).map(({ origin }) => origin?.uid);
  return [...new Set([reused, ...origins])].filter((uid) => uid !== undefined);
}

/** Returns the names of the called runs that a run has adopted. Their origins still own them. */
export const adoptedCalls = ({ status }: Pick<WorkflowRun, "status">): string[] =>
  Object.values(status?.jobs ?? {}).flatMap(({ origin, workflowRunName }) => (origin && workflowRunName) ?? []);

/** A user who has not deployed a fix would otherwise wait for the same failure. */
export const describeSameSource = (earlier: string): string => `The source has not changed since ${earlier}.`;

export const describeLostLog = (origin: string): string =>
  `the job ran in WorkflowRun ${origin}, which was deleted with its logs; the job's outputs and artifacts are not affected`;
