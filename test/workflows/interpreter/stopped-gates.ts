/**
 * Follows "Retry" in docs/concepts/workflow-actions.md, which only summarizes these rules.
 *
 * A gate has no answer if its job was cancelled, or was skipped because of a Stop, a timeout or a cancelled
 * dependency. The gate asks again in two cases:
 *
 * - A Retry or a Skip runs a later job whose `if` is false after a rejection, but might be true without an answer. A
 *   condition that has a status function, and reads an output of a job that runs again, also might be true.
 * - The gate has `approvers`, and a Retry runs any later job.
 *
 * The gate's stopped dependencies also run again. They keep their successful instances, and the successful jobs of
 * their called Workflows.
 */
import { hasStatusFunction } from "./expressions.ts";
import { dependenciesOf, isUnfinished, neverRan, type Phase, required, type StoredRun } from "./state.ts";
import { runsIf } from "./undone.ts";

/**
 * Reports whether a job that runs again respects the rejection of an earlier gate, but might not wait for its answer.
 */
export function mightBypass(run: StoredRun, id: string, gate: string, reopened: readonly string[]): boolean {
  const condition = run.workflow.jobs[id]?.if;
  const successes = reopened.map((other) => [other, "Succeeded"] as const);
  // Each gate is judged alone, as if no job had been replaced.
  const jobs = new Map([...run.jobs].map(([each, result]) => [each, { ...result, isSuperseded: false }]));
  const runsAfter = (phase: Phase) => runsIf({ ...run, jobs }, id, [...successes, [gate, phase]]);
  if (!hasStatusFunction(condition) || runsAfter("Failed")) return false;

  const readsNewOutputs = reopened.some((need) =>
    new RegExp(`needs\\.${need}\\.(outputs|instances)`).test(`${condition}`),
  );
  return runsAfter("Cancelled") || runsAfter("Skipped") || readsNewOutputs;
}

/** Returns the stopped gates that must ask before the given jobs run, and the stopped dependencies of those gates. */
export function stoppedForApproval(
  { workflow, jobs }: StoredRun,
  running: readonly string[],
  needsApproval: (gate: string, laterJob: string) => boolean,
): string[] {
  const resultOf = (id: string) => required(jobs.get(id));
  const isUndecided = (id: string) => resultOf(id).phase === "Cancelled" || neverRan(resultOf(id));
  return [...new Set(running)]
    .flatMap((id) => dependenciesOf(workflow, id).filter((gate) => isUndecided(gate) && needsApproval(gate, id)))
    .flatMap((id) => [id, ...dependenciesOf(workflow, id)])
    .filter((id) => isUndecided(id) && isUnfinished(resultOf(id)));
}
