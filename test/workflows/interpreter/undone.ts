/**
 * Follows "Repeat work that cleanup has undone" in docs/concepts/workflow-actions.md, and these rules:
 *
 * - A cleanup job is a rollback if its `if` would be false after all jobs that run again have succeeded.
 * - An undone job that runs again keeps no steps, items or child run.
 * - A job without `undoes` might have undone any of its dependencies if its `if` can be true after a failure or
 *   a Stop.
 */
import type { JobSpec } from "#api/kinds/job.ts";
import { hasStatusFunction } from "./expressions.ts";
import { dependenciesOf, isDue, neverRan, type Phase, required, type StoredRun } from "./state.ts";

export const undoesOf = (job: JobSpec | undefined): string[] => [job?.undoes ?? []].flat();

/** Returns the dependents that have run since a job got its result. */
export function ranAfter({ workflow, jobs, history }: StoredRun, id: string): string[] {
  const since = [...history, jobs].filter((results) => results.get(id) === jobs.get(id));
  return Object.keys(workflow.jobs).filter(
    (other) =>
      dependenciesOf(workflow, other).includes(id) && since.some((results) => !neverRan(required(results.get(other)))),
  );
}

export const undoersOf = (run: StoredRun, id: string): string[] =>
  ranAfter(run, id).filter((other) => undoesOf(run.workflow.jobs[other]).includes(id));

export const isUndone = (run: StoredRun, id: string): boolean => undoersOf(run, id).length > 0;

export const mayBeUndone = (run: StoredRun, id: string): boolean =>
  ranAfter(run, id).some((other) => mayUndo(required(run.workflow.jobs[other])));

const needsSuccess = /^\(?(success\(\)|!failure\(\) && !cancelled\(\))(?! \|\|)/;

export const mayUndo = (job: JobSpec): boolean =>
  job.undoes === undefined && hasStatusFunction(job.if) && !needsSuccess.test(`${job.if}`);

/** Evaluates a job's condition as if other jobs had ended in the given phases. */
export function runsIf(run: StoredRun, id: string, phases: readonly (readonly [string, Phase])[]): boolean {
  const jobs = new Map(run.jobs);
  for (const [other, phase] of phases) {
    jobs.set(other, { phase, outputs: run.jobs.get(other)?.outputs ?? {} });
  }

  return run.workflow.jobs[id]?.if === undefined || isDue({ ...run, jobs }, id);
}

/**
 * Returns the undone jobs that the next attempt needs.
 *
 * @param reopened the jobs that get a new result
 * @param skipped the job among them that does not run
 */
export function undoneAndNeeded(
  run: StoredRun,
  reopened: readonly string[],
  applied: Set<string>,
  skipped?: string,
): string[] {
  const { workflow, jobs } = run;
  const successes = reopened.map((id) => [id, "Succeeded"] as const);
  function isNeeded(id: string, cleanup: string): boolean {
    const between = dependenciesOf(workflow, cleanup).filter((other) => dependenciesOf(workflow, other).includes(id));
    const isUsed = between.some((other) => reopened.includes(other) && other !== skipped);
    if (!isUsed && runsIf(run, cleanup, successes)) return false;
    if (!reopened.includes(id))
      applied.add(isUsed ? "undoes: repeats a setup job" : "undoes: repeats after a rollback");
    return true;
  }

  return [...jobs]
    .filter(([, result]) => !neverRan(result))
    .map(([id]) => id)
    .filter((id) => undoersOf(run, id).some((cleanup) => cleanup !== skipped && isNeeded(id, cleanup)));
}
