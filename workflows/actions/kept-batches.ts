/** Selects the jobs with `batch` that run only their failed items in a Retry. */
import { stateOfStamp } from "#api/artifacts/expiry.ts";
import { batchFilesStamp } from "#api/artifacts/stamp.ts";
import type { Batch } from "#api/kinds/batch.ts";
import { labels } from "#api/labels.ts";
import type { Reopening } from "#machines/job/status.ts";
import { usesInputs } from "../inputs/input-use.ts";
import { instanceKey } from "../matrix/matrix.ts";
import { instanceKeys } from "../retry/job-work.ts";
import { undoneBy } from "../retry/undone-jobs.ts";
import { memberOf } from "../values/values.ts";
import type { AttemptPlan, NextAttemptContext } from "./attempt.ts";

/** Returns an entry for each job and instance in the retry set that has had a Batch. */
export function planKeptBatches(context: NextAttemptContext): AttemptPlan["keptBatches"] {
  const { plan, jobs, set, changedInputs, batches = [] } = context;
  const kept = new Map<string, Reopening["batch"]>();
  for (const [id, rerun] of set) {
    const job = plan.jobs.get(id);
    if (job?.work.kind !== "batch") continue;

    // Otherwise, the kept results could belong to other items or another environment, or be undone.
    const hasSameWork =
      !job.needs.some((need) => set.has(need)) && !usesInputs(plan, job, changedInputs) && !undoneBy(id, context);
    // A Batch has the ID of its instance in a label, so the instance must keep that ID.
    const keepsId = (key: string, { metadata }: Batch) =>
      rerun === "all"
        ? key === id
        : rerun.some(({ from }, index) => from === key && instanceKey(id, index) === metadata.labels?.[labels.job]);
    for (const key of [id, ...instanceKeys(jobs, id)]) {
      const name = memberOf(jobs, key)?.batchName;
      if (name === undefined || (rerun !== "all" && !rerun.some(({ from, runs }) => from === key && runs))) continue;

      const batch = batches.find(({ metadata }) => metadata.name === name);
      const attempt = batch && hasSameWork && keepsId(key, batch) ? nextAttemptOf(batch, context) : undefined;
      kept.set(key, attempt === undefined ? undefined : { name, attempt });
    }
  }

  return kept;
}

/** Returns undefined if the Batch cannot continue. Its next attempt would need the files of the successful items. */
function nextAttemptOf(batch: Batch, { rootLifetime, now }: NextAttemptContext): number | undefined {
  const { spec, status } = batch;
  const isOpen = (status?.phase === "Failed" || status?.phase === "Cancelled") && !spec.cancel;
  if (!isOpen) return undefined;

  const stamp = batchFilesStamp(batch);
  const hasFiles = stamp === undefined || stateOfStamp(stamp, rootLifetime, now) === "Available";
  return hasFiles ? (status.attempt ?? 1) + 1 : undefined;
}
