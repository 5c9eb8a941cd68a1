/** Selects the jobs that continue from their failed step in a Retry, and the steps that they keep. */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { JobStatus, StepStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { Continuation } from "#machines/job/status.ts";
import { newStep } from "#machines/step/machine.ts";
import { isBad } from "#machines/work/derive.ts";
import { keptFiles, whyNotReusable } from "#workflows/child-workspace.ts";
import { instanceKey } from "#workflows/matrix.ts";
import { type JobPlan, type RunValues, type StepPlan, stepsOf } from "#workflows/plan.ts";
import { isNowExcluded } from "#workflows/retry-conditions.ts";
import { instanceKeys } from "#workflows/retry-set.ts";
import { memberOf } from "#workflows/values.ts";
import { workspaceNameOf } from "../job/workspace.ts";
import type { PlannedRetry } from "./failed-items.ts";

export interface ContinuedJobs {
  /** By the ID of the job or instance. */
  readonly continuations: ReadonlyMap<string, Continuation>;
  /** Describes the first job that would have to repeat finished steps. */
  readonly obstacle: string | undefined;
}

export function continuedJobs(
  retry: PlannedRetry,
  run: WorkflowRun,
  values: RunValues,
  workspaces: readonly PersistentWorkspace[],
): ContinuedJobs {
  const continuations = new Map<string, Continuation>();
  const byName = new Map(workspaces.map((workspace) => [workspace.metadata.name, workspace]));
  let obstacle: string | undefined;
  for (const { job, id, status } of unsuccessfulJobs(retry, values)) {
    if (!status.steps?.some(hasRun)) continue;
    const plans = stepsOf(job);
    const workspace = workspaceNameOf(run, id, status);
    const { kept, problem } = keptSteps(plans, status);
    const why = whyRestarted(job, retry) ?? problem ?? whyNotReusable(byName.get(workspace));
    if (why !== undefined && !kept.some(hasRun)) continue;
    if (why !== undefined) obstacle ??= `job "${id}" cannot continue from its failed step, because ${why}`;
    // A child run can lose a workspace after the Retry was accepted. The job then fails, instead of repeating its steps.
    const filesOf = keptFiles(status) ?? { attempt: status.attempt ?? 1, collision: status.collision ?? 0 };
    continuations.set(id, { filesOf, steps: plans.map(({ name, index }) => kept[index] ?? newStep(name)) });
  }
  return { continuations, obstacle };
}

/** Yields the jobs and instances in the retry set that did not succeed and will start again, with their old and new IDs. */
export function* unsuccessfulJobs({ plan, jobs, set }: PlannedRetry, values: RunValues) {
  for (const [name, rerun] of set) {
    const job = plan.jobs.get(name);
    if (job === undefined || (!job.needs.some((need) => set.has(need)) && isNowExcluded(job, jobs, values))) continue;
    const ids =
      rerun === "all" ? [name, ...instanceKeys(jobs, name)] : rerun.map(({ from = "", runs }) => (runs ? from : ""));
    for (const [index, id] of ids.entries()) {
      const status = memberOf(jobs, id);
      // A job that its condition excluded passes that reason to its steps, although they are not done.
      if (status === undefined || status.phase === "Succeeded" || status.reason === "ConditionNotMet") continue;
      yield { job, id, newId: rerun === "all" ? id : instanceKey(name, index), status };
    }
  }
}

/** Returns why the other jobs of the Retry make all earlier work of a job outdated. */
export function whyOutdated(job: JobPlan, { set }: PlannedRetry): string | undefined {
  const need = job.needs.find((id) => set.has(id));
  if (need !== undefined) return `it needs job "${need}", which runs again`;
  return job.strategy && set.get(job.id) === "all" ? "its whole matrix runs again as a cleanup job" : undefined;
}

/** Returns why no step of a job can be kept. */
function whyRestarted(job: JobPlan, retry: PlannedRetry): string | undefined {
  if (retry.changed.size > 0) return "the Retry changes an input";
  const hasServices =
    job.github?.services ?? stepsOf(job).some(({ work }) => work.kind === "builtIn" && work.task.phase === "setup");
  return whyOutdated(job, retry) ?? (hasServices ? "its services have stopped" : undefined);
}

const hasRun = ({ phase, steps = [] }: StepStatus): boolean =>
  (phase !== "Skipped" && phase !== "Waiting") || steps.some(hasRun);

const isDone = (step: StepStatus): boolean =>
  step.phase === "Skipped" ? step.reason === "ConditionNotMet" : !isBad(step);

/**
 * Returns the steps of a job or an Action that come before the failed step. If that step uses an Action, it is included as a waiting
 * step that has the kept steps of the Action.
 */
function keptSteps(
  plans: readonly StepPlan[],
  { phase, reason, steps = [] }: JobStatus | StepStatus,
): { readonly kept: readonly StepStatus[]; readonly problem: string | undefined } {
  const failed = steps.find((step) => !isDone(step));
  const index = failed ? steps.indexOf(failed) : steps.length;
  const [previous, work] = [plans[index - 1], plans[index]?.work];
  const inner = failed && work?.kind === "action" ? keptSteps(work.plan.steps, failed) : undefined;
  const kept: StepStatus[] = steps.slice(0, index);
  if (failed && inner?.kept.length) kept.push({ ...newStep(failed.name), steps: [...inner.kept] });

  const cleanup = steps.slice(index + 1).find(hasRun);
  if (cleanup !== undefined)
    return { kept, problem: `the later step "${cleanup.name}" has run, and may have undone earlier steps` };
  // The status does not show whether this step ran or was skipped before the stop, or because of it.
  if ((phase !== "Failed" || reason === "Timeout") && previous?.if?.asksStatus)
    return {
      kept,
      problem: `it was stopped or timed out, which may have changed the condition of step "${previous.name}"`,
    };
  return { kept, problem: inner?.problem };
}
