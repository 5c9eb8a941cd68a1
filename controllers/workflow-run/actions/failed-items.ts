/** Selects the jobs with `batch` that run only their failed items in a Retry. */
import type { Batch } from "#api/kinds/batch.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { Reopening } from "#machines/job/status.ts";
import { usesInputs } from "#workflows/input-use.ts";
import { instanceKey } from "#workflows/matrix.ts";
import type { WorkflowPlan } from "#workflows/plan.ts";
import { instanceKeys, type Rerun } from "#workflows/retry-set.ts";
import { memberOf } from "#workflows/values.ts";

/** The Batch that a job or an instance continues, by its ID. It is undefined if all items must run again. */
export type ContinuedBatches = ReadonlyMap<string, Reopening["batch"]>;

export interface PlannedRetry {
  readonly plan: WorkflowPlan;
  readonly jobs: Readonly<Record<string, JobStatus>>;
  readonly set: ReadonlyMap<string, Rerun>;
  readonly changed: ReadonlySet<string>;
}

/** Returns an entry for each job and instance in the retry set that has had a Batch. */
export function continuedBatches(
  { plan, jobs, set, changed }: PlannedRetry,
  batches: readonly Batch[],
): ContinuedBatches {
  const continued = new Map<string, Reopening["batch"]>();
  for (const [id, rerun] of set) {
    const job = plan.jobs.get(id);
    if (job?.work.kind !== "batch") continue;
    // Otherwise, the kept results could belong to other items or another environment.
    const hasSameWork = !job.needs.some((need) => set.has(need)) && !usesInputs(plan, job, changed);
    // A Batch has the ID of its instance in a label, so the instance must keep that ID.
    const keepsId = (key: string) =>
      rerun === "all" ? key === id : rerun.some(({ from }, index) => from === key && instanceKey(id, index) === key);
    for (const key of [id, ...instanceKeys(jobs, id)]) {
      const name = memberOf(jobs, key)?.batchName;
      if (name === undefined || (rerun !== "all" && !rerun.some(({ from, runs }) => from === key && runs))) continue;
      const { spec, status } = batches.find(({ metadata }) => metadata.name === name) ?? {};
      const isOpen = (status?.phase === "Failed" || status?.phase === "Cancelled") && !spec?.cancel;
      continued.set(
        key,
        hasSameWork && keepsId(key) && isOpen ? { name, attempt: (status.attempt ?? 1) + 1 } : undefined,
      );
    }
  }
  return continued;
}
