/** Follows docs/concepts/reusing-results.md. */
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { jsonEqual } from "#util/json.ts";
import { holds, tryEvaluate } from "./expressions.ts";
import { isFetchUnfinished } from "./git.ts";
import { changedFiles, changesOf, type Version } from "./job-changes.ts";
import { hasApprovers, hasGate, isCleanupJob, usesChangedStrategy } from "./retry.ts";
import {
  canStartWork,
  conclusionOf,
  dependenciesOf,
  instanceKey,
  isUnfinished,
  type JobResult,
  jobStatus,
  leftOut,
  neverRan,
  type RunState,
  required,
  runContexts,
  type StoredRun,
} from "./state.ts";
import { anyOf, type Task } from "./timeline.ts";
import { undoersOf, undoesOf } from "./undone.ts";
import { expandMatrix } from "./values.ts";

/** The run that `spec.reuse` names. */
export interface EarlierRun extends Version {
  readonly number: number;
}

/** Whether `onlyJobs` selects a job. */
const isSelected = ({ onlyJobs }: WorkflowRunSpec, { workflow }: StoredRun, id: string): boolean =>
  onlyJobs?.some((only) => [only, ...dependenciesOf(workflow, only)].includes(id)) ?? true;

export function leaveOutUnselected({ program, applied }: RunState, run: StoredRun): void {
  for (const id of Object.keys(run.workflow.jobs).filter((id) => !isSelected(program.run, run, id))) {
    if (run.jobs.has(id)) continue;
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

/** Compares the sources, and adopts the valid results. Returns the reason why the run fails with `CannotReuse`. */
export function* followPlan(state: RunState, run: StoredRun, earlier: EarlierRun): Task<string | undefined> {
  const { time, isStopping, applied, program } = state;
  if (run.plan.isConfirmed || isStopping()) return undefined;

  if (run.plan.decisions === undefined) {
    if (isFetchUnfinished(run)) return "the source was not fetched";
    if (changedFiles(earlier.run, run)?.length && !run.plan.hasComparison && !run.plan.leavesComparison) {
      yield canStartWork(state);
      yield anyOf(isStopping, time.latency(state.arePodsReplaced() ? 24 : 8));
      if (isStopping()) return undefined;
      run.plan.hasComparison = true;
    }

    const problem = adopt({ program, run }, earlier, applied);
    if (problem !== undefined) return problem;
  }

  yield time.latency();
  run.plan.isConfirmed = !isStopping();
  return undefined;
}

/** Why each job is not kept as a whole. */
type Causes = Map<string, string>;

function adopt(current: Version, earlier: EarlierRun, applied: Set<string>): string | undefined {
  const { program, run } = current;
  const { keep = [] } = program.run.reuse ?? {};
  const ids = Object.keys(run.workflow.jobs);
  const selected = ids.filter((id) => isSelected(program.run, run, id));
  const { whole, partial, warned } = findCauses(current, earlier);

  const running = selected.filter((id) => whole.has(id) || partial.has(id));
  if ([...partial.keys()].some((id) => !whole.has(id) && !combinationsOf(run, earlier.run, id)))
    return "a matrix is invalid";
  if (keep.some((id) => whole.has(id))) return "keep cannot override the cause";
  if (running.length === 0) return "no job would run";
  if (omitsUndoer(run, selected, running)) return "the selection omits a cleanup job";

  const adopted = (id: string, result: JobResult): JobResult => {
    const { called: _called, workspace: _workspace, instances, ...kept } = result;
    const origin = result.origin ?? earlier.number;
    const members = instances && { instances: instances.map((instance) => adopted(id, instance)) };
    return { ...kept, ...members, origin, runAttempt: 1, hasWarning: warned.has(id) };
  };
  const decisions: Record<string, string> = {};
  for (const id of ids) {
    const cause = whole.get(id) ?? partial.get(id);
    if (cause === undefined) {
      run.jobs.set(id, adopted(id, required(earlier.run.jobs.get(id))));
      if (earlier.run.attempts.has(id)) run.attempts.set(id, 1);
      decisions[id] = warned.has(id) ? "Keep with a warning" : "Keep";
      applied.add(`reuse: keeps a job${warned.has(id) ? " with a warning" : ""}`);
    } else if (!selected.includes(id)) {
      decisions[id] = "LeaveOut";
      applied.add("reuse: leaves out a job");
    } else {
      const instances = whole.has(id) ? [] : validInstances(run, earlier.run, id);
      for (const each of instances) run.keptInstances.set(instanceKey(id, each.matrix), adopted(id, each));
      decisions[id] = instances.length > 0 && warned.has(id) ? "Run with a warning" : "Run";
      applied.add(instances.length > 0 ? "reuse: keeps some instances" : `reuse: runs a job (${cause})`);
    }
  }
  run.plan.decisions = decisions;
  return undefined;
}

/** Returns the jobs that run as a whole, the matrices that keep their valid instances, and the jobs with changes. */
function findCauses(current: Version, earlier: EarlierRun) {
  const { program, run } = current;
  const { workflow } = run;
  const { reuse: { rerun = [], keep = [] } = {}, onlyJobs = [] } = program.run;
  const ids = Object.keys(workflow.jobs);
  const whole: Causes = new Map();
  const partial: Causes = new Map();
  const warned = new Set<string>();

  for (const [id, job] of Object.entries(workflow.jobs)) {
    const result = earlier.run.jobs.get(id);
    if (result === undefined || result.isLeftOut) {
      whole.set(id, "new or left out");
      continue;
    }

    const { causes, hasNewMatrix, hasChangedFiles } = changesOf(earlier, current, id, result);
    const inheritsWarning = !neverRan(result) && [result, ...(result.instances ?? [])].some((each) => each.hasWarning);
    if (causes.length > 0 || hasChangedFiles || inheritsWarning) warned.add(id);

    const precedesApprovers = Object.entries(workflow.jobs).some(
      ([later, spec]) => hasApprovers(program, spec) && dependenciesOf(workflow, later).includes(id),
    );
    if (!keep.includes(id)) {
      if (warned.has(id) && precedesApprovers) whole.set(id, "precedes approvers");
      if (causes[0] !== undefined) whole.set(id, causes[0]);
    }

    const byInstance = result.instances ? partial : whole;
    if (hasNewMatrix && hasOtherInstances(run, earlier.run, id)) byInstance.set(id, "matrix");
    if (isUnfinished(result)) (result.instances?.some(isUnfinished) ? partial : whole).set(id, "unfinished");
    if (combinationsOf(run, earlier.run, id)?.length === 0 && hasNewMatrix) whole.set(id, "matrix");
    if (hasGate(program, job) && !neverRan(result)) whole.set(id, "gate");
    if (rerun.includes(id) || onlyJobs.includes(id)) whole.set(id, "requested");
    if (hasBegun(run, id)) whole.set(id, "begun before the plan");
  }

  const isReplaced = (id: string) => whole.has(id) || partial.has(id) || !ids.includes(id);
  function causeInOtherJobs(id: string): string | undefined {
    if (dependenciesOf(workflow, id).some(isReplaced)) return "dependent";
    if (undoersOf(earlier.run, id).some(isReplaced)) return "undone";

    const job = required(workflow.jobs[id]);
    const result = required(earlier.run.jobs.get(id));
    const withOldResults = { ...run, jobs: earlier.run.jobs };
    const isWanted = holds(job.if, runContexts(withOldResults), jobStatus(withOldResults, id, false));
    if (neverRan(result)) return isWanted ? "condition" : undefined;
    if (partial.has(id) && !isWanted) return "condition";

    const hasFinishedUndoing = undoesOf(job).length > 0 && result.phase === "Succeeded";
    const cleansUp = (result.ranForStop || isCleanupJob(run, job)) && !hasFinishedUndoing;
    return cleansUp && ids.some(isReplaced) ? "cleanup" : undefined;
  }
  for (const _round of ids) {
    for (const id of ids.filter((id) => !whole.has(id))) {
      const cause = causeInOtherJobs(id);
      if (cause !== undefined) whole.set(id, cause);
    }
  }
  return { whole, partial, warned };
}

/** After a Stop before the plan, a cleanup job can have run, and a Retry can leave a job as it is. */
function hasBegun({ workflow, jobs, attempts }: StoredRun, id: string): boolean {
  return jobs.has(id) || [...attempts.keys()].some((other) => [other, ...dependenciesOf(workflow, other)].includes(id));
}

/** Returns the keys of a matrix's instances if all of its dependencies are kept, or undefined if it is invalid. */
function combinationsOf(run: StoredRun, old: StoredRun, id: string): string[] | undefined {
  const contexts = runContexts({ ...run, jobs: old.jobs });
  const combinations = tryEvaluate(() => expandMatrix(required(run.workflow.jobs[id]), contexts));
  return combinations?.map((matrix) => instanceKey(id, matrix));
}

function hasOtherInstances(run: StoredRun, old: StoredRun, id: string): boolean {
  const before = old.jobs.get(id)?.instances?.map(({ matrix }) => instanceKey(id, matrix));
  return before === undefined || !jsonEqual(before, combinationsOf(run, old, id));
}

/** Returns the successful instances that the new matrix still has. */
function validInstances(run: StoredRun, old: StoredRun, id: string): JobResult[] {
  return (old.jobs.get(id)?.instances ?? []).filter(
    (instance, index) =>
      conclusionOf(instance) === "success" &&
      combinationsOf(run, old, id)?.includes(instanceKey(id, instance.matrix)) &&
      !usesChangedStrategy({ ...run, jobs: old.jobs }, id, index),
  );
}
