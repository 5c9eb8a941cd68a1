/** Selects the jobs with `batch` that run only their failed items in a Retry. */
import type { Reopening } from "#machines/job/status.ts";
import { usesInputs } from "#workflows/inputs/input-use.ts";
import { instanceKey } from "#workflows/matrix/matrix.ts";
import { instanceKeys } from "#workflows/retry/retry-set.ts";
import { undoneBy } from "#workflows/retry/undone-jobs.ts";
import { memberOf } from "#workflows/values/values.ts";
import type { AttemptContext, AttemptPlan } from "./attempt.ts";

/** Returns an entry for each job and instance in the retry set that has had a Batch. */
export function keptBatchesOf(context: AttemptContext): AttemptPlan["keptBatches"] {
  const { plan, jobs, set, changedInputs, batches = [] } = context;
  const kept = new Map<string, Reopening["batch"]>();
  for (const [id, rerun] of set) {
    const job = plan.jobs.get(id);
    if (job?.work.kind !== "batch") continue;
    // Otherwise, the kept results could belong to other items or another environment, or be undone.
    const hasSameWork =
      !job.needs.some((need) => set.has(need)) && !usesInputs(plan, job, changedInputs) && !undoneBy(id, context);
    // A Batch has the ID of its instance in a label, so the instance must keep that ID.
    const keepsId = (key: string) =>
      rerun === "all" ? key === id : rerun.some(({ from }, index) => from === key && instanceKey(id, index) === key);
    for (const key of [id, ...instanceKeys(jobs, id)]) {
      const name = memberOf(jobs, key)?.batchName;
      if (name === undefined || (rerun !== "all" && !rerun.some(({ from, runs }) => from === key && runs))) continue;
      const { spec, status } = batches.find(({ metadata }) => metadata.name === name) ?? {};
      const isOpen = (status?.phase === "Failed" || status?.phase === "Cancelled") && !spec?.cancel;
      kept.set(key, hasSameWork && keepsId(key) && isOpen ? { name, attempt: (status.attempt ?? 1) + 1 } : undefined);
    }
  }
  return kept;
}
