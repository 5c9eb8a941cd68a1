/** Finds the jobs whose work a later job has reversed, or may have reversed. */
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { CleanupFacts } from "#machines/rerun/facts.ts";
import { neededAgain } from "#machines/rerun/graph.ts";
import { parseTime } from "#util/time.ts";
import { parseCondition, type Situation, truthIn } from "../expressions/partial.ts";
import type { JobPlan, RunValues, WorkflowPlan } from "../plan.ts";
import { memberOf, resultOf } from "../values/values.ts";
import { wouldRun } from "./retry-conditions.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

export interface LastAttempt {
  readonly plan: WorkflowPlan;
  /** The statuses of the last attempt. */
  readonly jobs: Jobs;
  /** The values that expressions see in the new attempt. */
  readonly values: RunValues;
}

const unsuccessfulEnds: readonly Situation[] = [
  { status: { success: false, failure: true, cancelled: false } },
  { status: { success: false, cancelled: true } },
];

/** Whether a job can run after a failure or a Stop, and does not specify what it undoes. */
export function mayUndoAnything({ undoes, if: condition }: JobPlan): boolean {
  if (undoes !== undefined || condition?.asksStatus !== true) return false;

  const tree = parseCondition(condition.text);
  return unsuccessfulEnds.some((end) => tree === undefined || truthIn(end, tree) !== false);
}

export const cleanupFacts = (job: JobPlan, { jobs, values }: LastAttempt): CleanupFacts => ({
  ancestors: job.ancestors,
  ranAfter: job.ancestors.filter((id) => hasRun(memberOf(jobs, id)) && hasRunAfter(job, id, jobs)),
  isRollback: (reopens) => !wouldRun(job, jobs, values, (id) => (reopens(id) ? "Succeeded" : undefined)),
});

/** Returns the jobs whose work is needed again, and that a cleanup job without `undoes` may have reversed. */
export function workAtRisk(cleanup: JobPlan, last: LastAttempt, set: ReadonlyMap<string, unknown>): readonly string[] {
  const reopens = (id: string) => set.has(id);
  return neededAgain(cleanupFacts(cleanup, last), { jobs: [...last.plan.jobs.values()], reopens, runs: reopens });
}

/** A user who skips a job may have done its work manually. */
const hasRun = (status: JobStatus | undefined): boolean => status !== undefined && resultOf(status) !== "skipped";

/** Whether a job has run since the last attempt of one of its dependencies. */
export function hasRunAfter(job: JobPlan, dependency: string, jobs: Jobs): boolean {
  const later = memberOf(jobs, job.id);
  const earlier = memberOf(jobs, dependency);
  if (later === undefined || earlier === undefined || !job.ancestors.includes(dependency)) return false;
  if (hasRun(later)) return true;

  // A Retry may have reopened the job without its dependency, and ended before the job ran again.
  const wasReopenedAlone = (later.opened?.runAttempt ?? 1) > (earlier.opened?.runAttempt ?? 1);
  const lastRun = later.attempts?.findLast(({ phase, reason }) => phase !== "Skipped" || reason === "SkippedByUser");
  return wasReopenedAlone && (parseTime(lastRun?.completionTime) ?? -1) >= (parseTime(earlier.completionTime) ?? 0);
}

/** Returns a job that names this job in `undoes`, and has run after it. */
export const undoneBy = (id: string, { plan, jobs }: Pick<LastAttempt, "plan" | "jobs">): string | undefined =>
  plan.jobs.values().find((job) => job.undoes?.includes(id) && hasRunAfter(job, id, jobs))?.id;
