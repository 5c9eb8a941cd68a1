/** The questions that the rules ask about the graph of jobs. */
import type { CleanupFacts, Planning, Reopens, RerunJob } from "./facts.ts";

/** Whether a job has a gate that has asked, and comes before a job with a fact, or before a dependent of such a job. */
export function guards(gate: RerunJob, jobs: readonly RerunJob[], fact: "usesNewValue" | "lacksSource"): boolean {
  if (!gate.hasGate || gate.neverRan) return false;

  // A gate in a matrix approves one instance, so a change to that matrix alone leaves the approval valid.
  const affected = new Set(jobs.filter((job) => job[fact] && job.id !== gate.id).map(({ id }) => id));
  return jobs.some(
    ({ id, ancestors }) => ancestors.includes(gate.id) && [id, ...ancestors].some((each) => affected.has(each)),
  );
}

export const hasReopenedDependent = (gate: RerunJob, { jobs, reopens }: Planning): boolean =>
  jobs.some(({ id, ancestors }) => reopens(id) && ancestors.includes(gate.id));

/**
 * Whether a stopped job is kept so far, although it has or comes before a wanted gate without an answer. A gate is
 * skipped if one of its dependencies stays stopped.
 */
export function isStoppedBefore(
  { id }: RerunJob,
  { jobs, reopens }: Planning,
  isWanted: (gate: RerunJob) => boolean,
): boolean {
  if (reopens(id)) return false;
  return jobs.some(
    (gate) => gate.hasGate && gate.isUndecided && [gate.id, ...gate.ancestors].includes(id) && isWanted(gate),
  );
}

/** Whether a job could run after a gate that has no answer, although a rejection would hold it back. */
export const isBypassed = (gate: RerunJob, { jobs, reopens, runs }: Planning): boolean =>
  jobs.some(
    (job) => runs(job.id) && job.ancestors.includes(gate.id) && job.toleratesCancellationOf?.(gate.id, reopens),
  );

/** Returns the dependencies of a cleanup job that it has run after, and whose work the new attempt relies on. */
export function neededAgain(
  { ancestors, ranAfter = [], isRollback }: CleanupFacts,
  { jobs, reopens, runs }: { jobs: readonly Pick<RerunJob, "id" | "ancestors">[]; reopens: Reopens; runs: Reopens },
): readonly string[] {
  // A rollback does not run after a success, so the work that it has reversed is part of the run's result.
  if (isRollback?.(reopens)) return ranAfter;

  const between = jobs.filter(({ id }) => runs(id) && ancestors.includes(id));
  return ranAfter.filter((id) => between.some((job) => job.ancestors.includes(id)));
}
