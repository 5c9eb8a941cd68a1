/** Follows the end of "Repeat work that cleanup has undone" in docs/concepts/workflow-actions.md. */
import { tryEvaluate } from "./expressions.ts";
import { dependenciesOf, instanceKey, type JobResult, required, runContexts, type StoredRun } from "./state.ts";
import { isUndone, mayUndo, ranAfter, runsIf, undoneAndNeeded } from "./undone.ts";
import { expandMatrix } from "./values.ts";

/** Whether the next attempt keeps work that it would repeat if a cleanup job without `undoes` undid everything. */
export function keepsPossiblyUndoneWork(old: StoredRun, next: StoredRun): boolean {
  const { workflow } = old;
  const reopened = Object.keys(workflow.jobs).filter((id) => !next.jobs.has(id));
  const hasSucceeded = (result: JobResult | undefined) =>
    result !== undefined && [result, ...(result.instances ?? [])].some(({ phase }) => phase === "Succeeded");
  const hasKeptSuccess = (id: string) =>
    hasSucceeded(next.jobs.get(id)) || keysOf(old, next, id).some((key) => hasSucceeded(next.keptInstances.get(key)));
  const isPartlyKept = (id: string) =>
    keysOf(old, next, id).some((key) => next.continuedCalls.has(key) || next.continuedBatches.has(key));

  function mayHaveUndone(cleanup: string): boolean {
    const undoesOf = (id: string) => (id === cleanup ? dependenciesOf(workflow, id) : []);
    const specs = Object.entries(workflow.jobs).map(([id, job]) => [id, { ...job, undoes: undoesOf(id) }]);
    const assumed: StoredRun = {
      ...next,
      workflow: { ...workflow, jobs: Object.fromEntries(specs) },
      history: old.history,
      jobs: new Map([...old.jobs, ...next.jobs]),
    };
    return (
      undoneAndNeeded(assumed, reopened, new Set()).some(hasKeptSuccess) ||
      reopened.some((id) => isPartlyKept(id) && isUndone(assumed, id))
    );
  }

  const calls = reopened.flatMap((id) => keysOf(old, next, id).flatMap((key) => next.continuedCalls.get(key) ?? []));
  return (
    Object.entries(workflow.jobs).some(([id, job]) => mayUndo(job) && mayHaveUndone(id)) ||
    calls.some((call) => keepsPossiblyUndoneWork(call.last, call.next))
  );
}

/**
 * Whether a run with `spec.reuse` needs work that a cleanup job of the earlier run may have undone.
 *
 * @param replaced the jobs that do not get their whole result from the earlier run
 */
export function needsPossiblyUndoneJob(
  old: StoredRun,
  run: StoredRun,
  id: string,
  replaced: readonly string[],
): boolean {
  const { workflow } = run;
  const successes = replaced.map((other) => [other, "Succeeded"] as const);
  return ranAfter(old, id).some((cleanup) => {
    const edited = workflow.jobs[cleanup];
    if (!mayUndo(required(old.workflow.jobs[cleanup])) || edited?.undoes !== undefined) return false;
    if (edited === undefined || !dependenciesOf(workflow, cleanup).includes(id)) return true;

    const between = dependenciesOf(workflow, cleanup).filter((other) => dependenciesOf(workflow, other).includes(id));
    return between.some((other) => replaced.includes(other)) || !runsIf({ ...run, jobs: old.jobs }, cleanup, successes);
  });
}

/** Returns the key of a job, or the keys of the instances that a matrix continues with. */
function keysOf(old: StoredRun, next: StoredRun, id: string): string[] {
  const job = required(old.workflow.jobs[id]);
  if (job.strategy === undefined) return [instanceKey(id)];

  const current = { ...next, jobs: old.jobs };
  const continues = next.partialMatrices.has(id) && (next.startedMatrices.has(id) || runsIf(current, id, []));
  const combinations = (continues && tryEvaluate(() => expandMatrix(job, runContexts(current)))) || [];
  return combinations.map((matrix) => instanceKey(id, matrix));
}
