/** Determines what the `if` of a finished job means for a Retry. */
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { Reopens } from "#machines/rerun/facts.ts";
import { evaluateCondition } from "../expressions/evaluate.ts";
import { conditionUsesOutputs } from "../inputs/input-use.ts";
import type { JobPlan, RunValues } from "../plan.ts";
import { followsReplacedJob, headValues, memberOf, progressOfNeeds } from "../values/values.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

/**
 * Whether the condition that skipped a job is true in the new attempt. The stored runs of release 0.2.0 also record a
 * Stop in this way.
 */
export const isNoLongerExcluded = (job: JobPlan, jobs: Jobs, values: RunValues): boolean =>
  memberOf(jobs, job.id)?.reason === "ConditionNotMet" && holds(job, jobs, values);

/** Whether a job's condition is false in the new attempt, in which the other failures no longer set `run.reason`. */
export function isNowExcluded(job: JobPlan, jobs: Jobs, values: RunValues): boolean {
  const ancestors = Object.fromEntries(Object.entries(jobs).filter(([id]) => job.ancestors.includes(id)));
  return job.if !== undefined && !holds(job, ancestors, values);
}

/** Whether a job is a cleanup job that its condition did not exclude, or ran only because the run was stopping. */
export function isCleanupJob(job: JobPlan, jobs: Jobs, values: RunValues): boolean {
  const reason = memberOf(jobs, job.id)?.reason;
  if (job.if?.asksStatus !== true || reason === "ConditionNotMet" || reason === "LeftOut") return false;

  return (
    holdsWhileStopping(job, withAncestors(job, jobs, "Failed"), values) ||
    holdsWhileStopping(job, withAncestors(job, jobs, "Cancelled"), values) ||
    ranOnlyForStop(job, jobs, values)
  );
}

/** The condition is evaluated as it was when the job ran, because it can use `run.attempt`. */
function ranOnlyForStop(job: JobPlan, jobs: Jobs, values: RunValues): boolean {
  const attempt = memberOf(jobs, job.id)?.opened?.runAttempt ?? 1;
  const oldValues = { ...values, run: { ...values.run, attempt } };
  return !holds(job, jobs, oldValues) && holdsWhileStopping(job, jobs, oldValues);
}

const holdsWhileStopping = (job: JobPlan, jobs: Jobs, values: RunValues): boolean =>
  holds(job, jobs, values, "Stopped") || holds(job, jobs, values, "TimedOut");

/**
 * Whether a job's condition would be true if its dependencies ended in these phases. An undefined phase keeps the last
 * result.
 */
export function wouldRun(
  job: JobPlan,
  jobs: Jobs,
  values: RunValues,
  phaseOf: (id: string) => JobStatus["phase"] | undefined,
): boolean {
  const assumed = { ...jobs };
  for (const id of job.ancestors) {
    const phase = phaseOf(id);
    if (phase !== undefined) assumed[id] = { phase, outputs: memberOf(jobs, id)?.outputs ?? {} };
  }

  return !isNowExcluded(job, assumed, values);
}

/**
 * Whether the failure of a dependency would keep a job from running, but its cancellation might not, as with
 * `!failure()`.
 */
export function toleratesCancellationOf(
  job: JobPlan,
  dependency: string,
  jobs: Jobs,
  values: RunValues,
  reopens: Reopens,
): boolean {
  if (job.if?.asksStatus !== true) return false;

  // A replaced job keeps the job from running only until it has run again, so no replacement counts here.
  const withoutReasons = Object.fromEntries(Object.entries(jobs).map(([id, { reason: _, ...status }]) => [id, status]));
  const runsAfter = (phase: JobStatus["phase"]) =>
    wouldRun(job, withoutReasons, values, (id) => {
      if (id === dependency) return phase;
      return reopens(id) ? "Succeeded" : undefined;
    });
  if (runsAfter("Failed")) return false;

  // The outputs of the new attempt are unknown, so they might make the condition true.
  const reopenedNeeds = job.needs.filter(reopens);
  return runsAfter("Cancelled") || runsAfter("Skipped") || conditionUsesOutputs(job, reopenedNeeds);
}

function holds(job: JobPlan, jobs: Jobs, values: RunValues, stopReason = ""): boolean {
  const contexts = headValues(job, jobs, { ...values, run: { ...values.run, reason: stopReason } });
  function holdsIf(isCancelled: boolean): boolean {
    const result = job.if && evaluateCondition(job.if, contexts, progressOfNeeds(job, jobs, isCancelled));
    return result?.ok === true && result.holds;
  }

  return holdsIf(stopReason !== "") && (!followsReplacedJob(job, jobs) || holdsIf(true));
}

/** The outputs are kept, because a job that does not succeed also records them. */
function withAncestors({ ancestors }: JobPlan, jobs: Jobs, phase: JobStatus["phase"]): Jobs {
  return Object.fromEntries(ancestors.map((id) => [id, { phase, outputs: memberOf(jobs, id)?.outputs ?? {} }]));
}
