/** Validates and applies the lists of jobs in a run's spec: `onlyJobs`, `reuse.rerun` and `reuse.keep`. */

import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { forbidden, invalid, required } from "#api/validation/rule.ts";
import { compareJobId } from "#api/workflows/reuse.ts";
import {
  isOutsideGithubJobs,
  isOutsideOnlyJobs,
  type JobSelection,
  notSelectedMessage,
} from "#machines/job/selection.ts";
import { type FieldError, listOf } from "../compile/field-error.ts";
import { type Dialect, isImplicitJob, type JobPlan, type WorkflowPlan } from "../plan.ts";

type Selection = Pick<WorkflowRunSpec, "onlyJobs" | "reuse" | "trial">;

/** Returns the jobs that the author has written. */
export const writtenJobs = (plan: WorkflowPlan): JobPlan[] =>
  [...plan.jobs.values()].filter((job) => !isImplicitJob(job));

const selectedJobs = (plan: WorkflowPlan, { onlyJobs }: Selection) =>
  onlyJobs?.map((id) => ({ id, ancestors: plan.jobs.get(id)?.ancestors }));

/** Whether `onlyJobs` names a job, or a job that needs it. */
export const isSelected = (plan: WorkflowPlan, selection: Selection, id: string): boolean =>
  !isOutsideOnlyJobs({ id, onlyJobs: selectedJobs(plan, selection) });

/** Returns the facts from which the job statechart decides whether a run leaves out a job. */
export function selectionOf(plan: WorkflowPlan, selection: Selection, job: JobPlan, dialect?: Dialect): JobSelection {
  return {
    id: job.id,
    isImplicit: isImplicitJob(job),
    onlyJobs: selectedJobs(plan, selection),
    githubJobs: dialect?.onlyJobs,
  };
}

/** Predicts why the job statechart leaves out a job, regardless of the jobs that it needs. */
export const whyNotSelected = (selection: JobSelection): string | undefined =>
  isOutsideOnlyJobs(selection) || isOutsideGithubJobs(selection) ? notSelectedMessage : undefined;

/** Explains that one of the running jobs would leave work behind, because the job that undoes it is not selected. */
export function whyNotUndone(
  plan: WorkflowPlan,
  selection: Selection,
  runs: (id: string) => boolean,
): string | undefined {
  for (const { id, undoes = [] } of plan.jobs.values()) {
    const undone = undoes.find((other) => runs(other) && isSelected(plan, selection, other));
    if (undone !== undefined && !isSelected(plan, selection, id))
      return `job ${undone} would run without job ${id}, which undoes it`;
  }

  return undefined;
}

export function selectionErrors(plan: WorkflowPlan, selection: Selection): FieldError[] {
  const { onlyJobs, reuse } = selection;
  if (onlyJobs === undefined && reuse === undefined) return [];
  if (plan.github !== undefined) return githubErrors(selection);

  const unknown = [
    ...unknownJobErrors(plan, onlyJobs, "spec.onlyJobs"),
    ...unknownJobErrors(plan, reuse?.rerun, "spec.reuse.rerun"),
    ...unknownJobErrors(plan, reuse?.keep, "spec.reuse.keep"),
  ];
  return unknown.length > 0 ? unknown : [...onlyJobsErrors(plan, selection), ...reuseErrors(plan, selection)];
}

function githubErrors({ reuse }: Selection): FieldError[] {
  return reuse === undefined
    ? [
        forbidden(
          "spec.onlyJobs",
          "a GitHub workflow selects its jobs in its file",
          "Use `krt workflow run -f FILE --job JOB`.",
        ),
      ]
    : [forbidden("spec.reuse", "a GitHub workflow cannot reuse results", "Retry the run, or start a new run.")];
}

function unknownJobErrors(plan: WorkflowPlan, ids: readonly string[] | undefined, path: string): FieldError[] {
  const known = writtenJobs(plan).map(({ id }) => id);
  return (ids ?? [])
    .filter((id) => !known.includes(id))
    .map((id) => invalid(path, `the workflow has no job "${id}"`, `Use one of these jobs: ${listOf(known)}.`));
}

function onlyJobsErrors(plan: WorkflowPlan, selection: Selection): FieldError[] {
  if (selection.onlyJobs === undefined) return [];
  if (selection.trial === undefined)
    return [required("spec.trial", "a run with onlyJobs must be a trial", "Add `trial: {}`.")];

  // With reuse, it is not known yet which jobs run.
  const problem = selection.reuse ? undefined : whyNotUndone(plan, selection, () => true);
  return problem === undefined ? [] : [invalid("spec.onlyJobs", problem, "Select that job too.")];
}

function reuseErrors(plan: WorkflowPlan, selection: Selection): FieldError[] {
  if (selection.reuse === undefined) return [];

  const { rerun = [], keep = [] } = selection.reuse;
  const mustRun = [...rerun, ...(selection.onlyJobs ?? [])];
  const takesReservedId = writtenJobs(plan).some(({ id }) => id.toLowerCase() === compareJobId);

  return [
    ...keep
      .filter((id) => mustRun.includes(id))
      .map((id) =>
        invalid("spec.reuse.keep", `job "${id}" is also selected to run`, "Remove it from one of the lists."),
      ),
    ...rerun
      .filter((id) => !isSelected(plan, selection, id))
      .map((id) => invalid("spec.reuse.rerun", `onlyJobs leaves out job "${id}"`, "Select the job too, or remove it.")),
    ...(takesReservedId
      ? [forbidden("spec.reuse", `reuse reserves the job ID "${compareJobId}"`, "Rename the job.")]
      : []),
  ];
}
