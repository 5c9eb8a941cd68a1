/** Finds the jobs whose work a later job has reversed, and that the next attempt of the run needs again. */
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { parseTime } from "#util/time.ts";
import { parseCondition, type Situation, truthIn } from "../expressions/partial.ts";
import type { JobPlan, RunValues, WorkflowPlan } from "../plan.ts";
import { memberOf, resultOf } from "../values/values.ts";
import { wouldRun } from "./retry-conditions.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

export interface UndoContext {
  readonly plan: WorkflowPlan;
  /** The statuses of the last attempt. */
  readonly jobs: Jobs;
  /** The values that expressions see in the new attempt. */
  readonly values: RunValues;
  /** The jobs that get a new result. */
  readonly set: ReadonlyMap<string, unknown>;
  /** The jobs of the set in which nothing runs, because a Skip supplies their result. */
  readonly skipped?: ReadonlySet<string>;
}

/** Returns the jobs that the new attempt must repeat, because a job that names them in `undoes` has run. */
export function undoneJobs(context: UndoContext): string[] {
  return [...context.plan.jobs.values()].flatMap((cleanup) => {
    const { id, undoes } = cleanup;
    if (undoes === undefined || context.skipped?.has(id)) return [];
    return neededAgain(cleanup, context).filter((other) => undoes.includes(other));
  });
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

/** Returns the dependencies of a cleanup job that it has run after, and whose work the new attempt relies on. */
export function neededAgain(cleanup: JobPlan, { plan, jobs, values, set, skipped }: UndoContext): string[] {
  // A rollback does not run after a success, so the work that it has reversed is part of the run's result.
  const isRollback = !wouldRun(cleanup, jobs, values, (id) => (set.has(id) ? "Succeeded" : undefined));
  const between = cleanup.ancestors.filter((id) => set.has(id) && !skipped?.has(id));
  const needed = new Set(plan.jobs.values().flatMap(({ id, ancestors }) => (between.includes(id) ? ancestors : [])));
  return cleanup.ancestors
    .filter((id) => isRollback || needed.has(id))
    .filter((id) => hasRun(memberOf(jobs, id)) && hasRunAfter(cleanup, id, jobs));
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
export const undoneBy = (id: string, { plan, jobs }: Pick<UndoContext, "plan" | "jobs">): string | undefined =>
  plan.jobs.values().find((job) => job.undoes?.includes(id) && hasRunAfter(job, id, jobs))?.id;
