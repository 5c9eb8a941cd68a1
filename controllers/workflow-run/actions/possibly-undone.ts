import { instanceKeys } from "#workflows/retry/job-work.ts";
import { hasRunAfter, mayUndoAnything, workAtRisk } from "#workflows/retry/undone-jobs.ts";
import type { AttemptPlan } from "./attempt.ts";

/** Returns the jobs whose kept work is needed again after a cleanup job without `undoes`, at every depth. */
export function possiblyUndone(attempt: AttemptPlan, prefix = ""): { job: string; cleanup: string }[] {
  const { context, nextJobs, keptCalls, keptBatches } = attempt;
  const { plan, jobs, set } = context;
  const idsOf = (id: string) => [id, ...instanceKeys(jobs, id)];
  const isKept = (id: string) => idsOf(id).some((key) => nextJobs[key]?.phase === "Succeeded");
  const isPartlyKept = (id: string) => idsOf(id).some((key) => keptCalls.has(key) || keptBatches.get(key));
  // A GitHub file cannot have `undoes`, and GitHub reruns failed jobs whatever has run after them.
  const cleanupJobs = plan.github ? [] : [...plan.jobs.values()].filter(mayUndoAnything);
  const ownPairs = cleanupJobs.flatMap((cleanup) => {
    const fullyKept = workAtRisk(cleanup, context, set).filter(isKept);
    const partial = [...set.keys()].filter((id) => isPartlyKept(id) && hasRunAfter(cleanup, id, jobs));
    return [...fullyKept, ...partial].map((id) => ({ job: prefix + id, cleanup: prefix + cleanup.id }));
  });
  return [...ownPairs, ...[...keptCalls].flatMap(([caller, inner]) => possiblyUndone(inner, `${prefix}${caller}/`))];
}
