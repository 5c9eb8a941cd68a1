/**
 * Decides what a Retry keeps. Follows "Retry", "Retry with other inputs" and "Retry a called Workflow" in
 * docs/concepts/workflow-actions.md, and these rules, which the manual omits:
 *
 * - A cleanup job is a job whose `if` is true after a Stop when all of its `needs` have failed, or when all of them
 *   were cancelled. A job that ran only because the run was stopping also counts.
 * - A job whose condition has become true runs even if the selector does not match it. A retried matrix whose
 *   condition has become false is skipped as a whole.
 * - A job uses an input that appears in its `if`, `runs-on`, `container`, `env`, `outputs`, steps, `batch` or `with`,
 *   or in the workflow's `env`. A change affects those jobs, the matrices that it changes, and their dependents.
 * - Every dependency of an affected job runs again if it contains a gate, unless it was skipped. A matrix with gates
 *   keeps its approved instances if the later jobs are affected only through that matrix.
 * - Instances are matched by their values, and numbered in the order of the new matrix. An instance runs again if it
 *   uses a value of `strategy` that has changed. Instances that have left the matrix do not affect the result.
 * - An artifact that was never produced does not cause `ArtifactMissing` if the job that needs it was skipped, and a
 *   condition or a kept dependency can skip that job again. A matrix counts as kept if no instance runs again.
 * - A continued child run is retried without a selector, and counts its own `run.attempt`.
 */

import type { JobSpec } from "#api/kinds/job.ts";
import { jsonEqual } from "#util/json.ts";
import type { Program } from "../generator/program.ts";
import type { RetrySpec } from "../generator/retry.ts";
import { hasStatusFunction, holds, tryEvaluate } from "./expressions.ts";
import { anyStepRan, mixesAttempts, stepsToKeep } from "./failed-step.ts";
import { fetchJob, isFetchUnfinished, lacksSource } from "./git.ts";
import { downloadsOf } from "./script.ts";
import { selectsJob } from "./selectors.ts";
import {
  conclusionOf,
  dependenciesOf,
  instanceKey,
  isDue,
  isUnfinished,
  type JobResult,
  needsOf,
  neverRan,
  newRunState,
  reject,
  required,
  runContexts,
  type StoredRun,
} from "./state.ts";
import { mightBypass, stoppedForApproval } from "./stopped-gates.ts";
import { isUndone, mayBeUndone, undoesOf, undoneAndNeeded } from "./undone.ts";
import { declarationsOf, expandMatrix, resolveInputs } from "./values.ts";

/** The jobs that a Retry runs again, grouped by cause, and the state that it builds for the next attempt. */
interface RetryPlan {
  readonly program: Program;
  readonly retry: RetrySpec;
  readonly applied: Set<string>;
  readonly old: StoredRun;
  /** The old results, with the new inputs and attempt number. */
  readonly current: StoredRun;
  readonly next: StoredRun;
  readonly changedInputs: readonly string[];
  readonly requested: readonly string[];
  readonly changed: readonly string[];
  readonly recomputed: readonly string[];
  readonly gated: readonly string[];
  readonly forCleanup: readonly string[];
  readonly dependents: readonly string[];
  isSelected(id: string, result: JobResult, index?: number): boolean;
}

/** Returns the state in which the next attempt starts, or undefined if the Retry is rejected. */
export function applyRetry(
  program: Program,
  old: StoredRun,
  retry: RetrySpec,
  applied: Set<string>,
  isCalled = false,
): StoredRun | undefined {
  const { workflow } = old;
  const inputs = resolveInputs(declarationsOf(workflow), { ...old.inputs, ...retry.inputs });
  const next = {
    ...newRunState(workflow, inputs, old.scheduledTime),
    attempt: old.attempt + 1,
    attempts: old.attempts,
    plan: old.plan,
    history: [...old.history, old.jobs],
  };
  /** The old results, with the new inputs and attempt number. */
  const current = { ...next, jobs: old.jobs };
  const ids = Object.keys(workflow.jobs);
  const specOf = (id: string) => required(workflow.jobs[id]);
  const resultOf = (id: string) => required(old.jobs.get(id));
  const dependentsOf = (others: readonly string[]) =>
    ids.filter((id) => dependenciesOf(workflow, id).some((need) => others.includes(need)));

  const isWanted = (id: string) => !resultOf(id).isLeftOut && isDue(current, id);
  const mustSucceed = (id: string) => (hasStatusFunction(specOf(id).if) ? [] : dependenciesOf(workflow, id));
  const isExcluded = (id: string) =>
    resultOf(id).isLeftOut ||
    (neverRan(resultOf(id)) && ![id, ...mustSucceed(id)].map(resultOf).some(isUnfinished) && !isWanted(id));
  const candidates = ids.filter((id) => !isExcluded(id));

  const changedInputs = Object.keys(inputs).filter((name) => inputs[name] !== old.inputs[name]);
  next.hasChangedInputs = old.hasChangedInputs || changedInputs.length > 0;
  const usesChange = (...parts: unknown[]) =>
    changedInputs.some((name) => JSON.stringify(parts).includes(`inputs.${name}`));
  const changed = ids.filter((id) =>
    usesChange({ ...specOf(id), strategy: undefined }, !specOf(id).uses && workflow.env, workflow.source?.git),
  );
  if (!isFetchUnfinished(old) && !usesChange(workflow.source?.git)) Object.assign(next.git, old.git);
  if (isFetchUnfinished(old) && retry.fromFailedStep) next.git.keptCommit = old.git.job?.outputs?.commit;

  const continuesFetch = isFetchUnfinished(old) && next.git.keptCommit !== undefined;
  if (continuesFetch && changedInputs.length > 0) return reject(applied, "CannotContinueJob");

  const recomputed = ids.filter((id) => usesChange(specOf(id).strategy));
  const withoutSource = ids.filter((id) => lacksSource(old, specOf(id)));
  const gatesBefore = (others: readonly string[]) =>
    ids.filter((id) => {
      if (neverRan(resultOf(id)) || !hasGate(program, specOf(id))) return false;

      const causes = [...changed, ...others.filter((other) => other !== id)];
      return [...causes, ...dependentsOf(causes)].some((affected) => dependenciesOf(workflow, affected).includes(id));
    });
  const gated = gatesBefore([...recomputed, ...withoutSource]);

  /** The stopped jobs that run again so that a gate asks. */
  const forApproval: string[] = [];
  const isSelected = (id: string, result: JobResult, index?: number) => {
    if (forApproval.includes(id)) return conclusionOf(result) !== "success";

    const { nodeFieldSelector = "type=Job", restartSuccessful = false } = retry;
    if (!selectsJob(nodeFieldSelector, id, workflow.jobs[id] ?? fetchJob, result, index)) return false;
    return restartSuccessful || conclusionOf(result) !== "success";
  };

  const selected = (retry.restartSuccessful ? ids : candidates).filter((id) =>
    (resultOf(id).instances ?? [resultOf(id)]).some((result, index) =>
      isSelected(id, result, resultOf(id).instances && index),
    ),
  );
  const isInvalid = (id: string) => !tryEvaluate(() => expandMatrix(specOf(id), runContexts(current)));
  /** These matrices reject the Retry, unless they run again as a whole for another reason. */
  const invalid = recomputed.filter((id) => resultOf(id).instances && isInvalid(id));
  const hasOtherInstances = (id: string) =>
    !jsonEqual(
      resultOf(id).instances?.map(({ matrix }) => matrix) ?? null,
      tryEvaluate(() => expandMatrix(specOf(id), runContexts(current))),
    );
  const requested = [
    ...changed,
    ...[...selected, ...recomputed.filter(hasOtherInstances)].filter((id) => !invalid.includes(id)),
  ];
  const selectsFetch = old.git.job && isFetchUnfinished(old) && isSelected("source", old.git.job);
  if (requested.length === 0 && !selectsFetch && gatesBefore(recomputed).length === 0)
    return isCalled ? current : reject(applied, invalid.length > 0 ? "InvalidInputs" : "NothingToRetry");

  const isNewlyWanted = (id: string) => neverRan(resultOf(id)) && !resultOf(id).isInterrupted && isWanted(id);
  const hasFinishedUndoing = (id: string) => undoesOf(specOf(id)).length > 0 && resultOf(id).phase === "Succeeded";
  const cleansUp = (id: string) => resultOf(id).ranForStop || isCleanupJob(current, specOf(id));
  const cleanup = candidates.filter((id) => isNewlyWanted(id) || (cleansUp(id) && !hasFinishedUndoing(id)));
  /**
   * The jobs that run again as a whole because of cleanup. Each round can find undone jobs that the last round's jobs
   * need.
   */
  const forCleanup = [...cleanup, ...withoutSource];
  for (const _round of ids) {
    const causes = [...requested, ...gated, ...forCleanup];
    forCleanup.push(...undoneAndNeeded(current, [...causes, ...dependentsOf(causes)], applied));
    const again = [...causes, ...dependentsOf(causes)];
    const needsApproval = (gate: string, later: string) =>
      hasApprovers(program, specOf(gate)) ||
      (hasGate(program, specOf(gate)) && mightBypass(current, later, gate, again));
    const stopped = stoppedForApproval(old, again, needsApproval).filter((id) => !again.includes(id));
    forApproval.push(...stopped);
    requested.push(...stopped);
  }

  const dependents = dependentsOf([...requested, ...gated, ...forCleanup]);
  const plan: RetryPlan = {
    program,
    retry,
    applied,
    old,
    current,
    next,
    changedInputs,
    requested,
    changed,
    recomputed,
    gated,
    forCleanup,
    dependents,
    isSelected,
  };
  if (invalid.some((id) => !rerunsWholeJob(plan, id))) return reject(applied, "InvalidInputs");

  for (const [cause, jobs] of Object.entries({ selected, changed, recomputed, gated, cleanup, dependents })) {
    if (jobs.length > 0) applied.add(`Retry: reruns jobs (${cause})`);
  }

  return keepWork(plan, isCalled);
}

/** Completes the next attempt with the work that it keeps. Returns undefined if the Retry is rejected. */
function keepWork(plan: RetryPlan, isCalled: boolean): StoredRun | undefined {
  const { applied, old, current, next, recomputed, dependents } = plan;
  const ids = Object.keys(old.workflow.jobs);
  const specOf = (id: string) => required(old.workflow.jobs[id]);
  const resultOf = (id: string) => required(old.jobs.get(id));
  const isWanted = (id: string) => !resultOf(id).isLeftOut && isDue(current, id);
  const keepsInstances = (id: string) => resultOf(id).instances && !rerunsWholeJob(plan, id);

  for (const id of ids) {
    continueBatches(plan, id);
    keepResults(plan, id);
  }

  for (const id of ids.filter((id) => !next.jobs.has(id))) {
    const isEmpty = tryEvaluate(
      () => recomputed.includes(id) && expandMatrix(specOf(id), runContexts(current)).length === 0,
    );
    if (!dependents.includes(id) && (!isWanted(id) || isEmpty)) continue;
    if (!continueJob(plan, id)) return reject(applied, "CannotContinueJob");
  }

  const producers = new Map(next.jobs);
  for (const id of recomputed.filter(keepsInstances).filter(isWanted)) {
    const combinations = expandMatrix(specOf(id), runContexts(current));
    const instances = combinations.flatMap((matrix) => next.keptInstances.get(instanceKey(id, matrix)) ?? []);
    const runsNoInstance = instances.length > 0 && instances.length === combinations.length;
    if (runsNoInstance) producers.set(id, { ...resultOf(id), instances });
  }

  if (!isCalled && lacksKeptArtifact(old, next, producers)) return reject(applied, "ArtifactMissing");
  if (next.jobs.size > 0) applied.add("Retry: keeps a job");
  if (next.keptInstances.size > 0) applied.add("Retry: keeps an instance");
  return next;
}

function rerunsWholeJob({ changed, dependents, gated, forCleanup }: RetryPlan, id: string): boolean {
  return [...changed, ...dependents, ...gated, ...forCleanup].includes(id);
}

function followsCleanupJob({ retry, old }: RetryPlan, id: string): boolean {
  return retry.fromFailedStep === true && !retry.ignoreCleanup && mayBeUndone(old, id);
}

/** Whether this Retry or an earlier Retry has moved an instance since it ran. */
function ranAtOtherIndex(plan: RetryPlan, id: string, { matrix, ranAtIndex }: JobResult, index: number): boolean {
  const { old, current, recomputed } = plan;
  const spec = required(old.workflow.jobs[id]);
  const after =
    recomputed.includes(id) && !rerunsWholeJob(plan, id) && tryEvaluate(() => expandMatrix(spec, runContexts(current)));
  const ranAt = ranAtIndex ?? index;
  return after ? instanceKey(id, after[ranAt]) !== instanceKey(id, matrix) : ranAt !== index;
}

/** Marks the Batches of a job that repeat only their failed items. */
function continueBatches(plan: RetryPlan, id: string): void {
  const { retry, old, next, changed, dependents } = plan;
  const result = required(old.jobs.get(id));
  const keepsInstances = result.instances && !rerunsWholeJob(plan, id);
  const isOutdated = [...changed, ...dependents].includes(id);
  for (const [index, instance] of (result.instances ?? [result]).entries()) {
    const { hasBatch, phase, matrix } = instance;
    if (matrix && (!keepsInstances || ranAtOtherIndex(plan, id, instance, index))) continue;
    if (retry.failedItems && hasBatch && phase !== "Succeeded" && !isOutdated && !isUndone(old, id))
      next.continuedBatches.add(instanceKey(id, matrix));
  }
}

/** Copies the results of a job or its instances to the next attempt, unless they run again. */
function keepResults(plan: RetryPlan, id: string): void {
  const { old, current, next, requested, recomputed, isSelected } = plan;
  const result = required(old.jobs.get(id));
  if (rerunsWholeJob(plan, id)) return;
  if (!requested.includes(id)) {
    next.jobs.set(id, result);
    return;
  }

  if (result.instances) next.partialMatrices.add(id);

  for (const [index, instance] of result.instances?.entries() ?? []) {
    if (isSelected(id, instance, index)) continue;
    if (recomputed.includes(id) && usesChangedStrategy(current, id, index)) continue;

    next.keptInstances.set(instanceKey(id, instance.matrix), { ranAtIndex: index, ...instance });
  }
}

/** Keeps the finished work inside a job that runs again. Returns false if the Retry must be rejected. */
function continueJob(plan: RetryPlan, id: string): boolean {
  const { retry, old, current, next, recomputed } = plan;
  const spec = required(old.workflow.jobs[id]);
  const job = required(old.jobs.get(id));
  const remaining =
    recomputed.includes(id) && !rerunsWholeJob(plan, id) && tryEvaluate(() => expandMatrix(spec, runContexts(current)));
  for (const [index, result] of (job.instances ?? [job]).entries()) {
    const key = instanceKey(id, result.matrix);
    if (remaining && !remaining.some((matrix) => instanceKey(id, matrix) === key)) continue;
    if (result.phase === "Succeeded" || next.keptInstances.has(key)) continue;

    const hasNewIndex = ranAtOtherIndex(plan, id, result, index);
    if (!continueCall(plan, id, result, hasNewIndex)) return false;
    if (retry.fromFailedStep && !continueSteps(plan, id, result, hasNewIndex)) return false;
  }

  return true;
}

/** Applies the Retry to the workflow that a job called, if any. Returns false if the Retry must be rejected. */
function continueCall(plan: RetryPlan, id: string, result: JobResult, hasNewIndex: boolean): boolean {
  if (result.hasLostChild) return !plan.retry.fromFailedStep;
  if (!result.called) return true;

  const { program, retry, applied, old, next, changed, gated, forCleanup, dependents } = plan;
  const spec = required(old.workflow.jobs[id]);
  const { failedItems = false, fromFailedStep = false, ignoreCleanup = false, restartSuccessful } = retry;
  const startsAgain =
    followsCleanupJob(plan, id) ||
    isUndone(old, id) ||
    [...changed, ...dependents, ...gated, ...(result.matrix ? forCleanup : [])].includes(id) ||
    hasNewIndex ||
    JSON.stringify(spec.with ?? {}).includes("run.attempt") ||
    (restartSuccessful && !failedItems && !fromFailedStep);
  const inner =
    !startsAgain && applyRetry(program, result.called, { failedItems, fromFailedStep, ignoreCleanup }, applied, true);
  if (!inner) return !fromFailedStep;

  next.continuedCalls.set(instanceKey(id, result.matrix), { last: result.called, next: inner });
  return true;
}

/** Keeps the steps before the failed step. Returns false if the Retry must be rejected. */
function continueSteps(plan: RetryPlan, id: string, result: JobResult, hasNewIndex: boolean): boolean {
  const { program, retry, applied, old, next, changedInputs, gated, forCleanup, dependents } = plan;
  const spec = required(old.workflow.jobs[id]);
  const isStale =
    changedInputs.length > 0 ||
    hasNewIndex ||
    gated.includes(id) ||
    isUndone(old, id) ||
    dependents.includes(id) ||
    (forCleanup.includes(id) && "strategy" in spec);
  const isAfterCleanup = followsCleanupJob(plan, id);
  const { steps, isIntact } = stepsToKeep(program, spec.steps ?? [], result);
  const { workspace } = result;
  const isOverridden =
    anyStepRan(steps) && stepsToKeep(program, spec.steps ?? [], result, retry.ignoreCleanup).isIntact;
  if (workspace && (isIntact || isOverridden) && !isStale && spec.isolation !== "Pod") {
    const isMixed = mixesAttempts(program, spec, old.workflow.env, steps);
    if (isMixed || (isAfterCleanup && anyStepRan(steps))) {
      if (isMixed) applied.add("Retry: a job would see two attempt numbers");
      if (isAfterCleanup) applied.add("Retry: a job cannot continue after a cleanup job");
      return false;
    }

    if (!isIntact) applied.add("Retry: ignores a cleanup step");
    if (anyStepRan(steps)) applied.add("Retry: keeps the steps before a failed step");

    next.continuedJobs.set(instanceKey(id, result.matrix), { steps, workspace, artifacts: workspace.artifacts });
  } else if (anyStepRan(steps)) {
    applied.add("Retry: a job cannot continue");
    return false;
  }

  return true;
}

export function isCleanupJob(run: StoredRun, job: JobSpec): boolean {
  return (["Failed", "Cancelled"] as const).some((phase) => {
    const jobs = new Map(needsOf(job).map((need) => [need, { phase }]));
    return holds(job.if, runContexts({ ...run, jobs }), {
      success: false,
      failure: phase === "Failed" && jobs.size > 0,
      cancelled: true,
    });
  });
}

/** Reports whether a step that is expected to start names an artifact that a kept job has not produced. */
export function lacksKeptArtifact(
  old: StoredRun,
  { workflow, jobs: kept }: StoredRun,
  producers: StoredRun["jobs"],
): boolean {
  const canSkip = (id: string) =>
    kept.has(id) ? conclusionOf(required(kept.get(id))) !== "success" : workflow.jobs[id]?.if !== undefined;
  const mayStaySkipped = (id: string) =>
    neverRan(required(old.jobs.get(id))) && [id, ...dependenciesOf(workflow, id)].some(canSkip);
  return Object.entries(workflow.jobs)
    .filter(([id]) => !kept.has(id) && !mayStaySkipped(id))
    .flatMap(([, job]) => downloadsOf(job))
    .filter(({ from }) => !from.includes(".instances.") && !from.includes("${{"))
    .some(({ from }) => {
      const [, id = "", , name] = from.split(".");
      const producer = producers.get(id);
      return producer && name && !(producer.instances ?? [producer]).some(({ artifacts = {} }) => name in artifacts);
    });
}

export function hasGate(program: Program, { uses = "", steps = [] }: JobSpec): boolean {
  const called = Object.values(program.workflows[uses]?.jobs ?? {});
  return steps.some((step) => step.suspend) || called.some((job) => hasGate(program, job));
}

export function hasApprovers(program: Program, { uses = "", steps = [] }: JobSpec): boolean {
  const called = Object.values(program.workflows[uses]?.jobs ?? {});
  return steps.some((step) => step.suspend?.approvers) || called.some((job) => hasApprovers(program, job));
}

export function usesChangedStrategy(run: StoredRun, id: string, index: number): boolean {
  const job = required(run.workflow.jobs[id]);
  const before = required(run.jobs.get(id)?.instances);
  const after = tryEvaluate(() => expandMatrix(job, runContexts(run))) ?? [];
  const uses = (name: string) => JSON.stringify(job).includes(`strategy.${name}`);
  return (uses("job-total") && before.length !== after.length) || (uses("job-index") && hasMoved(run, id, index));
}

function hasMoved(run: StoredRun, id: string, index: number): boolean {
  const before = required(run.jobs.get(id)?.instances);
  const after = tryEvaluate(() => expandMatrix(required(run.workflow.jobs[id]), runContexts(run))) ?? [];
  return instanceKey(id, before[index]?.matrix) !== instanceKey(id, after[index]);
}
