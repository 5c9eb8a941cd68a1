/** Selects the jobs with `uses` that continue their child WorkflowRun in a Retry, so that its successful jobs are kept. */
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { passesRunAttempt, usesInputs } from "#workflows/input-use.ts";
import { callOf, type JobPlan, type RunValues, type WorkflowPlan } from "#workflows/plan.ts";
import { outdatedApprovals } from "#workflows/retry-set.ts";
import { calledRunName } from "../run/family.ts";
import type { PlannedRetry } from "./failed-items.ts";
import { unsuccessfulJobs, whyOutdated } from "./failed-steps.ts";

export interface ContinuedCalls {
  readonly calls: readonly { readonly id: string; readonly child: WorkflowRun; readonly plan: WorkflowPlan }[];
  /** Describes the first job whose Workflow would have to repeat all of its jobs. */
  readonly obstacle: string | undefined;
}

export const calledRunOf = (job: JobStatus | undefined, calledRuns: readonly WorkflowRun[]): WorkflowRun | undefined =>
  calledRuns.find(({ metadata }) => metadata.name === calledRunName(job));

export function continuedCalls(
  retry: PlannedRetry,
  values: RunValues,
  calledRuns: readonly WorkflowRun[],
): ContinuedCalls {
  const calls: ContinuedCalls["calls"][number][] = [];
  const unapproved = outdatedApprovals(retry.plan, retry.jobs, retry.changed);
  let obstacle: string | undefined;
  for (const { job, id, newId, status } of unsuccessfulJobs(retry, values)) {
    const [plan, child] = [callOf(job)?.plan, calledRunOf(status, calledRuns)];
    // A child that never started has nothing to keep.
    if (plan === undefined || calledRunName(status) === undefined || (child && !child.status?.jobs)) continue;
    const why = whyInputsDiffer(job, retry, unapproved) ?? whyOutdated(job, retry) ?? whyUnusable(child, newId);
    if (child && why === undefined) calls.push({ id, child, plan });
    else obstacle ??= `job "${id}" cannot continue from its failed step, because ${why}`;
  }
  return { calls, obstacle };
}

function whyInputsDiffer(
  job: JobPlan,
  { plan, changed }: PlannedRetry,
  unapproved: readonly string[],
): string | undefined {
  if (usesInputs(plan, job, changed) || unapproved.includes(job.id)) return "the Retry changes an input";
  return passesRunAttempt(job) ? "it passes run.attempt to its Workflow" : undefined;
}

function whyUnusable(child: WorkflowRun | undefined, id: string): string | undefined {
  if (child === undefined || !hasEnded(child.status?.phase) || child.status?.jobDetails !== undefined)
    return "the results of its child WorkflowRun no longer exist";
  // A child finds its job by this label.
  return child.metadata.labels?.[labels.job] === id ? undefined : "its position in the matrix has changed";
}
