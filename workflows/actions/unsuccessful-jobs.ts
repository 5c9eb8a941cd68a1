/** Finds the reopened jobs that may keep part of their work. */

import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { sourceJobId } from "#api/sources/git.ts";
import type { PartialJob } from "#machines/workflow-action/partial-jobs.ts";
import { matrixUsesInputs, usesCommit } from "../inputs/input-use.ts";
import { instanceKey, instancesOf } from "../matrix/matrix.ts";
import type { JobPlan } from "../plan.ts";
import { instanceKeys } from "../retry/job-work.ts";
import { isNowExcluded } from "../retry/retry-conditions.ts";
import { hasRunAfter, mayUndoAnything, undoneBy } from "../retry/undone-jobs.ts";
import { headValues, memberOf } from "../values/values.ts";
import type { NextAttemptContext } from "./attempt.ts";

interface UnsuccessfulJob {
  readonly job: JobPlan;
  readonly status: JobStatus;
  /** The ID in the new attempt, in which an instance can have another index. */
  readonly newId: string;
  /** The facts that do not depend on the kind of job. */
  readonly facts: Omit<PartialJob, "hasChangedInputs">;
}

/** The job that fetches the Git source is not in `needs`, but the jobs that read or approve its commit depend on it. */
const dependsOnNewCommit = (job: JobPlan, { plan, set, unapproved }: NextAttemptContext): boolean =>
  plan.source?.fetch !== undefined && set.has(sourceJobId) && (usesCommit(plan, job) || unapproved.includes(job.id));

/** Whether a changed input leaves a matrix without instances. */
function isNowEmpty(job: JobPlan, { jobs, values, changedInputs }: NextAttemptContext): boolean {
  if (job.strategy === undefined || !matrixUsesInputs(job, changedInputs)) return false;

  const evaluated = instancesOf(job.id, job.strategy.matrix, headValues(job, jobs, values));
  return evaluated.ok && evaluated.instances.length === 0;
}

/** Yields the jobs and instances in the retry set that did not succeed and will start again. */
export function* unsuccessfulJobs(context: NextAttemptContext): Generator<UnsuccessfulJob> {
  const { plan, jobs, set, values } = context;
  for (const [name, job] of plan.jobs) {
    const rerun = set.get(name);
    if (rerun === undefined) continue;

    const reopenedAncestor = [...job.needs, ...job.ancestors].find((need) => set.has(need));
    // After a Skip, single instances run again even if the condition of their matrix has become false.
    const isExcluded = rerun === "all" && isNowExcluded(job, jobs, values);
    if (reopenedAncestor === undefined && (isExcluded || isNowEmpty(job, context))) continue;

    const reopenedNeed = reopenedAncestor ?? (dependsOnNewCommit(job, context) ? sourceJobId : undefined);
    const isWholeMatrixReopened = job.strategy !== undefined && rerun === "all";
    const cleanup = {
      undoneBy: undoneBy(name, context),
      cleanupJob: plan.jobs.values().find((other) => mayUndoAnything(other) && hasRunAfter(other, name, jobs))?.id,
    };
    const ids =
      rerun === "all" ? [name, ...instanceKeys(jobs, name)] : rerun.map(({ from = "", runs }) => (runs ? from : ""));
    for (const [index, id] of ids.entries()) {
      const status = memberOf(jobs, id);
      // A job that its condition excluded passes that reason to its steps, although they are not done.
      if (status === undefined || status.phase === "Succeeded" || status.reason === "ConditionNotMet") continue;

      const newId = rerun === "all" ? id : instanceKey(name, index);
      const hasMoved = (status.formerId ?? id) !== newId;
      yield {
        job,
        status,
        newId,
        facts: { id, callers: [], reopenedNeed, isWholeMatrixReopened, hasMoved, ...cleanup },
      };
    }
  }
}
