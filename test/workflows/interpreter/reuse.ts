/**
 * Follows "Continue with fixed code" and "Run one job" in docs/concepts/failures.md.
 *
 * A run also fails with `CannotReuse` if no job would run, or if its Git source or a matrix is invalid. With
 * `onlyJobs`, unselected jobs are kept if they are valid, and are left out if a Retry would run them.
 */
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { isFetchUnfinished } from "./git.ts";
import { needsComparison, type Version } from "./job-changes.ts";
import { asksForItems } from "./kept-items.ts";
import { needsPossiblyUndoneJob } from "./possibly-undone.ts";
import { combinationsOf, findCauses, validInstances } from "./reuse-causes.ts";
import {
  canStartWork,
  dependenciesOf,
  instanceKey,
  isUnfinished,
  type JobResult,
  leftOut,
  type RunState,
  required,
  type StoredRun,
} from "./state.ts";
import { anyOf, type Task } from "./timeline.ts";
import { undoesOf } from "./undone.ts";

/** The run that `spec.reuse` names. */
export interface EarlierRun extends Version {
  readonly number: number;
}

/** Whether `onlyJobs` selects a job. */
const isSelected = ({ onlyJobs }: WorkflowRunSpec, { workflow }: StoredRun, id: string): boolean =>
  onlyJobs?.some((only) => [only, ...dependenciesOf(workflow, only)].includes(id)) ?? true;

/** @param hasNoPlan the run is stopping before its plan exists, which skips all jobs that cannot be cleanup jobs */
export function leaveOutUnselected(state: RunState, run: StoredRun, hasNoPlan: boolean): void {
  const { program, applied } = state;
  const survivesStop = (id: string) =>
    state.isStopping() &&
    !state.isTerminated() &&
    /\b(always|success|failure|cancelled)\(/.test(`${run.workflow.jobs[id]?.if}`);

  for (const id of Object.keys(run.workflow.jobs).filter((id) => !isSelected(program.run, run, id))) {
    if (run.jobs.has(id) || (hasNoPlan && !survivesStop(id))) continue;

    run.jobs.set(id, leftOut);
    applied.add("onlyJobs: leaves out a job");
  }
}

/** Returns the rule that forbids a request whatever its plan would be. */
export function brokenRule({ program: { run: spec }, run }: Version, earlier?: EarlierRun): string | undefined {
  const { jobs } = run.workflow;
  const { onlyJobs, reuse, trial } = spec;
  if ([onlyJobs, reuse?.rerun, reuse?.keep].flat().some((id) => id !== undefined && !(id in jobs)))
    return "a job does not exist";
  if (onlyJobs && !trial) return "only a trial selects jobs";
  if (reuse?.keep?.some((id) => [reuse.rerun, onlyJobs].flat().includes(id))) return "keep names a job that must run";
  if (reuse?.rerun?.some((id) => !isSelected(spec, run, id))) return "rerun names a job that is left out";
  if (earlier?.program.run.trial && !trial) return "only a trial reuses a trial";
  if (earlier?.program.run.reuse && !earlier.run.plan.isConfirmed) return "the earlier run has no plan";

  const selected = Object.keys(jobs).filter((id) => isSelected(spec, run, id));
  return !reuse && omitsUndoer(run, selected, selected) ? "the selection omits a cleanup job" : undefined;
}

const omitsUndoer = ({ workflow }: StoredRun, selected: readonly string[], running: readonly string[]): boolean =>
  Object.entries(workflow.jobs).some(
    ([id, job]) => !selected.includes(id) && undoesOf(job).some((undone) => running.includes(undone)),
  );

const hasNoJobLeft = ({ workflow, jobs }: StoredRun): boolean => Object.keys(workflow.jobs).every((id) => jobs.has(id));

/** Compares the sources, and adopts the valid results. Returns the reason why the run fails with `CannotReuse`. */
export function* followPlan(state: RunState, run: StoredRun, earlier: EarlierRun): Task<string | undefined> {
  const { time, isStopping, applied, program } = state;
  if (run.plan.isConfirmed || isStopping()) return undefined;

  if (run.plan.decisions === undefined) {
    // A Skip of the last job, or a Retry that repeats only the fetch, leaves no job to decide about.
    if (hasNoJobLeft(run)) return undefined;
    if (isFetchUnfinished(run)) return "the source was not fetched";
    if (needsComparison(earlier, { program, run }) && !run.plan.hasComparison) {
      yield canStartWork(state);
      yield anyOf(isStopping, time.latency(state.arePodsReplaced() ? 24 : 8));
      if (isStopping()) return undefined;

      run.plan.hasComparison = true;
    }

    const problem = adopt({ program, run }, earlier, applied);
    if (problem !== undefined) return problem;
  }

  // A run that has already failed ends with its plan, so nothing confirms the adopted results.
  if (hasNoJobLeft(run) && [...run.jobs.values()].some(isUnfinished)) return undefined;

  yield time.latency();
  run.plan.isConfirmed = !isStopping();
  return undefined;
}

/** Records the plan, and copies the results that it keeps. Returns why that is impossible. */
function adopt(current: Version, earlier: EarlierRun, applied: Set<string>): string | undefined {
  const { program, run } = current;
  const ids = Object.keys(run.workflow.jobs);
  const selected = ids.filter((id) => isSelected(program.run, run, id));
  const { whole, partial, warned } = findCauses(current, earlier);

  const running = selected.filter((id) => whole.has(id) || partial.has(id));
  if ([...partial.keys()].some((id) => !whole.has(id) && !combinationsOf(run, earlier.run, id)))
    return "a matrix is invalid";
  if (program.run.reuse?.keep?.some((id) => whole.has(id))) return "keep cannot override the cause";
  if (running.length === 0) return "no job would run";
  if (omitsUndoer(run, selected, running)) return "the selection omits a cleanup job";

  const replaced = ids.filter((id) => whole.has(id) || partial.has(id));
  function keepsSuccess(id: string): boolean {
    const result = earlier.run.jobs.get(id);
    if (whole.has(id) || result === undefined) return false;
    if (partial.has(id) && !(selected.includes(id) && validInstances(run, earlier.run, id).length > 0)) return false;
    return [result, ...(result.instances ?? [])].some(({ phase }) => phase === "Succeeded");
  }

  const unconfirmed = ids.filter((id) => keepsSuccess(id) && !program.run.reuse?.keep?.includes(id));
  if (unconfirmed.some((id) => needsPossiblyUndoneJob(earlier.run, run, id, replaced)))
    return "cleanup may have undone kept work";

  const withWarning = (id: string, decision: string) => (warned.has(id) ? `${decision} with a warning` : decision);

  function keepJob(id: string): string {
    run.jobs.set(id, adopted(required(earlier.run.jobs.get(id)), earlier, warned.has(id)));
    if (earlier.run.attempts.has(id)) run.attempts.set(id, 1);

    applied.add(withWarning(id, "reuse: keeps a job"));
    return withWarning(id, "Keep");
  }

  function runJob(id: string): string {
    if (!whole.has(id) && asksForItems(current, earlier, id)) {
      applied.add("reuse: keeps some items");
      return withWarning(id, "Run");
    }

    const instances = whole.has(id) ? [] : validInstances(run, earlier.run, id);
    for (const instance of instances)
      run.keptInstances.set(instanceKey(id, instance.matrix), adopted(instance, earlier, warned.has(id)));

    const cause = whole.get(id) ?? partial.get(id);
    applied.add(instances.length > 0 ? "reuse: keeps some instances" : `reuse: runs a job (${cause})`);
    return instances.length > 0 ? withWarning(id, "Run") : "Run";
  }

  function decide(id: string): string {
    if (!whole.has(id) && !partial.has(id)) return keepJob(id);
    return selected.includes(id) ? runJob(id) : "LeaveOut";
  }

  run.plan.decisions = Object.fromEntries(ids.map((id) => [id, decide(id)]));
  return undefined;
}

/** The workspace and the child run stay with the earlier run. */
function adopted(result: JobResult, earlier: EarlierRun, hasWarning: boolean): JobResult {
  const { called, workspace: _workspace, instances, ...kept } = result;
  return {
    ...kept,
    ...(instances && { instances: instances.map((instance) => adopted(instance, earlier, hasWarning)) }),
    ...(called && { hasLostChild: true }),
    origin: result.origin ?? earlier.number,
    runAttempt: 1,
    hasWarning,
  };
}
