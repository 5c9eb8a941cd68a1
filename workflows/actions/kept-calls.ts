/** Finds the child WorkflowRuns that a Retry would keep, together with their successful jobs. */
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { PartialJob } from "#machines/workflow-action/partial-jobs.ts";
import { passesRunAttempt, usesInputs } from "../inputs/input-use.ts";
import { callOf, type WorkflowPlan } from "../plan.ts";
import { calledRunName } from "../runs/calls.ts";
import type { NextAttemptContext } from "./attempt.ts";
import { unsuccessfulJobs } from "./unsuccessful-jobs.ts";

export interface StartedCall {
  readonly facts: PartialJob;
  /** Undefined if the child run is deleted. */
  readonly child: WorkflowRun | undefined;
  readonly childPlan: WorkflowPlan;
}

/** An archive record also has the adopted calls, which belong to an earlier run and must never be continued. */
export const calledRunOf = (job: JobStatus | undefined, calledRuns: readonly WorkflowRun[]): WorkflowRun | undefined =>
  job?.origin ? undefined : calledRuns.find(({ metadata }) => metadata.name === calledRunName(job));

/** Yields the unsuccessful jobs of the retry set that have started a child run. */
export function* startedCalls(context: NextAttemptContext): Generator<StartedCall> {
  const { plan, changedInputs, unapproved, calledRuns = [] } = context;
  for (const { job, newId, status, facts } of unsuccessfulJobs(context)) {
    const childPlan = callOf(job)?.plan;
    const child = calledRunOf(status, calledRuns);
    if (childPlan === undefined || calledRunName(status) === undefined || (child && !child.status?.jobs)) continue;

    const hasChangedInputs = usesInputs(plan, job, changedInputs) || unapproved.includes(job.id);
    // The label also shows the moves that a status without `formerId` has not recorded.
    const hasMoved = child !== undefined && child.metadata.labels?.[labels.job] !== newId;
    const call = {
      hasResults: hasEnded(child?.status?.phase) && child?.status?.jobDetails === undefined,
      passesRunAttempt: passesRunAttempt(job),
    };
    yield { facts: { ...facts, hasChangedInputs, hasMoved, call }, child, childPlan };
  }
}
