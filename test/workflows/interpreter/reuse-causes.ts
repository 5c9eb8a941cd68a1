/**
 * Follows "Which jobs run" in docs/concepts/failures.md, and these rules, which the manual omits:
 *
 * - A job that was left out always runs. So does a job that has changed its type, for example by gaining a matrix.
 * - A job that calls a Workflow always runs if a later job that runs uses `actions/download-artifact`.
 * - A job always runs if it may have read a replaced input in which a webhook's sender put dangerous text.
 * - A skipped job always runs if its definition or an input has changed, and it has a gate or comes before one.
 * - Otherwise, a job that its condition skipped stays skipped, even if it has a gate or its files have changed.
 * - For a matrix, `--keep` keeps the successful instances.
 */
import { jsonEqual } from "#util/json.ts";
import { tryEvaluate } from "./expressions.ts";
import { canSwitchGate } from "./gate-switches.ts";
import { changesOf, type JobChanges, type Version } from "./job-changes.ts";
import { asksForItems } from "./kept-items.ts";
import { hasApprovers, hasGate, isCleanupJob, usesChangedStrategy } from "./retry.ts";
import {
  conclusionOf,
  dependenciesOf,
  instanceKey,
  isDue,
  isUnfinished,
  type JobResult,
  neverRan,
  required,
  runContexts,
  type StoredRun,
} from "./state.ts";
import { undoersOf, undoesOf } from "./undone.ts";
import { expandMatrix } from "./values.ts";

interface Causes {
  /** Why each of these jobs keeps nothing. */
  readonly whole: Map<string, string>;
  /** Why each of these matrices keeps only its valid instances, unless it is also in `whole`. */
  readonly partial: Map<string, string>;
  /** The jobs for which something has changed. */
  readonly warned: Set<string>;
}

export function findCauses(current: Version, earlier: Version): Causes {
  const ids = Object.keys(current.run.workflow.jobs);
  const causes: Causes = { whole: new Map(), partial: new Map(), warned: new Set() };
  for (const id of ids) addOwnCauses(causes, current, earlier, id);

  // Each round can find jobs that depend on the last round's jobs, or that those jobs have undone.
  for (const _round of ids) {
    for (const id of ids.filter((id) => !causes.whole.has(id))) {
      const cause = causeInOtherJobs(causes, current.run, earlier.run, id);
      if (cause !== undefined) causes.whole.set(id, cause);
    }
  }

  return causes;
}

function addOwnCauses({ whole, partial, warned }: Causes, current: Version, earlier: Version, id: string): void {
  const { program, run } = current;
  const { reuse: { rerun = [], keep = [] } = {}, onlyJobs = [] } = program.run;
  const result = earlier.run.jobs.get(id);
  if (result === undefined || result.isLeftOut) return void whole.set(id, "new or left out");

  const changes = changesOf(earlier, current, id, result);
  if (needsWarning(changes, result)) warned.add(id);

  const change = changes.causes[0] ?? (warned.has(id) && precedesApprovers(current, id) && "precedes approvers");
  const skipsGate = neverRan(result) && leadsToGate(current, id);
  if (change && (skipsGate || !keep.includes(id))) whole.set(id, change);
  else if (warned.has(id) && canSwitchGate(program, run.workflow, id)) whole.set(id, "decides a gate");

  if (changes.hasNewMatrix && hasOtherInstances(run, earlier.run, id)) {
    const isEmpty = combinationsOf(run, earlier.run, id)?.length === 0;
    (result.instances && !isEmpty ? partial : whole).set(id, "matrix");
  }

  const keepsSomeWork = result.instances?.some(isUnfinished) || asksForItems(current, earlier, id);
  if (isUnfinished(result)) (keepsSomeWork ? partial : whole).set(id, "unfinished");
  if (hasGate(program, required(run.workflow.jobs[id])) && !neverRan(result)) whole.set(id, "gate");
  if ([...rerun, ...onlyJobs].includes(id)) whole.set(id, "requested");
  if (hasBegun(run, id)) whole.set(id, "begun before the plan");
}

function needsWarning({ causes }: JobChanges, result: JobResult): boolean {
  const isInherited = [result, ...(result.instances ?? [])].some(({ hasWarning }) => hasWarning);
  return causes.length > 0 || isInherited;
}

const leadsToGate = ({ program, run: { workflow } }: Version, id: string): boolean =>
  Object.entries(workflow.jobs).some(
    ([other, job]) => hasGate(program, job) && [other, ...dependenciesOf(workflow, other)].includes(id),
  );

const precedesApprovers = ({ program, run: { workflow } }: Version, id: string): boolean =>
  Object.entries(workflow.jobs).some(
    ([later, job]) => hasApprovers(program, job) && dependenciesOf(workflow, later).includes(id),
  );

function causeInOtherJobs({ whole, partial }: Causes, run: StoredRun, old: StoredRun, id: string): string | undefined {
  const { workflow } = run;
  const isReplaced = (other: string) => whole.has(other) || partial.has(other) || !(other in workflow.jobs);
  if (dependenciesOf(workflow, id).some(isReplaced)) return "dependent";

  const job = required(workflow.jobs[id]);
  const result = required(old.jobs.get(id));
  const withOldResults = { ...run, jobs: old.jobs };
  const isWanted = isDue(withOldResults, id);
  if (neverRan(result)) return isWanted ? "condition" : undefined;
  if (partial.has(id) && !isWanted) return "condition";

  const runsAgain = (cleanup: string) => isReplaced(cleanup) || dependenciesOf(workflow, cleanup).some(isReplaced);
  const isRollback = (cleanup: string) => !isDue(withOldResults, cleanup);
  if (undoersOf(old, id).some((cleanup) => runsAgain(cleanup) || isRollback(cleanup))) return "undone";

  const hasFinishedUndoing = undoesOf(job).length > 0 && result.phase === "Succeeded";
  const cleansUp = (result.ranForStop || isCleanupJob(run, job)) && !hasFinishedUndoing;
  return cleansUp && Object.keys(workflow.jobs).some(isReplaced) ? "cleanup" : undefined;
}

/** After a Stop before the plan, a cleanup job can have run, and a Retry can leave a job as it is. */
function hasBegun({ workflow, jobs, attempts }: StoredRun, id: string): boolean {
  return jobs.has(id) || [...attempts.keys()].some((other) => [other, ...dependenciesOf(workflow, other)].includes(id));
}

/** Returns the keys of a matrix's instances if all of its dependencies are kept, or undefined if it is invalid. */
export function combinationsOf(run: StoredRun, old: StoredRun, id: string): string[] | undefined {
  const contexts = runContexts({ ...run, jobs: old.jobs });
  const combinations = tryEvaluate(() => expandMatrix(required(run.workflow.jobs[id]), contexts));
  return combinations?.map((matrix) => instanceKey(id, matrix));
}

function hasOtherInstances(run: StoredRun, old: StoredRun, id: string): boolean {
  const before = old.jobs.get(id)?.instances?.map(({ matrix }) => instanceKey(id, matrix));
  return before === undefined || !jsonEqual(before, combinationsOf(run, old, id));
}

/** Returns the successful instances that the new matrix still has. */
export function validInstances(run: StoredRun, old: StoredRun, id: string): JobResult[] {
  return (old.jobs.get(id)?.instances ?? []).filter(
    (instance, index) =>
      conclusionOf(instance) === "success" &&
      combinationsOf(run, old, id)?.includes(instanceKey(id, instance.matrix)) &&
      !usesChangedStrategy({ ...run, jobs: old.jobs }, id, index),
  );
}
