/** Determines what the `if` of a finished job means for a Retry. */
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { evaluateCondition } from "./expressions/evaluate.ts";
import type { JobPlan, RunValues } from "./plan.ts";
import { headValues, memberOf, progressOfNeeds } from "./values.ts";

type Jobs = Readonly<Record<string, JobStatus>>;

/**
 * Whether a job's condition makes it part of every Retry. This applies to a cleanup job that has started, and to a job whose
 * condition was decided by a Stop or a timeout.
 */
export function joinsEveryRetry(job: JobPlan, jobs: Jobs, values: RunValues): boolean {
  if (job.if?.asksStatus !== true) return false;
  const status = memberOf(jobs, job.id);
  const holdsWithoutStop = holds(job, jobs, values);
  if (status?.reason === "ConditionNotMet") return holdsWithoutStop;
  if (status?.reason === "LeftOut") return false;
  const situations = [
    withAncestors(job, jobs, "Failed"),
    withAncestors(job, jobs, "Cancelled"),
    ...(holdsWithoutStop ? [] : [jobs]),
  ];
  return situations.some((each) => holds(job, each, values, "Stopped") || holds(job, each, values, "TimedOut"));
}

function holds(job: JobPlan, jobs: Jobs, values: RunValues, stopReason = ""): boolean {
  const contexts = headValues(job, jobs, { ...values, run: { ...values.run, reason: stopReason } });
  const result = job.if && evaluateCondition(job.if, contexts, progressOfNeeds(job, jobs, stopReason !== ""));
  return result?.ok === true && result.holds;
}

/** The outputs are kept, because a job that does not succeed also records them. */
function withAncestors({ ancestors }: JobPlan, jobs: Jobs, phase: JobStatus["phase"]): Jobs {
  return Object.fromEntries(ancestors.map((id) => [id, { phase, outputs: memberOf(jobs, id)?.outputs ?? {} }]));
}
