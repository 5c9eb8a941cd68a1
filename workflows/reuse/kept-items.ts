/** Decides whether `keep` lets an unsuccessful job with `batch` run only its unfinished items. */

import type { PlannedJob } from "#api/kinds/workflow-reuse.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { jsonEqual } from "#util/json.ts";
import { resolveReference } from "../artifacts/artifacts.ts";
import { evaluateTemplate } from "../expressions/evaluate.ts";
import type { JobPlan } from "../plan.ts";
import { isCleanupJob, isNowExcluded } from "../retry/retry-conditions.ts";
import { headValues, memberOf, runValues } from "../values/values.ts";
import type { CompiledRun } from "./compiled-run.ts";
import { describeKeptItems, keepableItems } from "./keepable-items.ts";
import type { RunPair } from "./run-pair.ts";

/** Whether the user has chosen to keep a job that has successful items, but has not succeeded. */
export const asksToKeepItems = ({ id }: JobPlan, { current, earlier }: RunPair): boolean =>
  current.run.spec.reuse?.keep?.includes(id) === true && keepableItems(memberOf(earlier.run.status?.jobs, id)) > 0;

/** Items are matched by their position, so both runs must have the same list. */
export function whyItemsAreNotKept(job: JobPlan, pair: RunPair): string | undefined {
  if (!asksToKeepItems(job, pair)) return undefined;

  const { current, earlier } = pair;
  const jobs = earlier.run.status?.jobs ?? {};
  const values = runValues(current.run, current.inputs);
  if (isCleanupJob(job, jobs, values)) return "it is a cleanup job";
  if (isNowExcluded(job, jobs, values)) return "its condition is now false";

  const [before, after] = [earlier, current].map((run) => batchOf(job.id, run, jobs));
  if (!jsonEqual(before?.items, after?.items)) return "its list of items has changed";
  return before?.keepsFiles === after?.keepsFiles ? undefined : "its batch.artifacts has changed";
}

/** @param jobs the results of the earlier run, which both runs read */
function batchOf(id: string, { run, plan, inputs }: CompiledRun, jobs: Record<string, JobStatus>) {
  const job = plan.jobs.get(id);
  if (job?.work.kind !== "batch") return undefined;

  const { items, itemsFrom, settings } = job.work;
  const values = headValues(job, jobs, runValues(run, inputs));
  const found = itemsFrom && resolveReference(itemsFrom, "batch.itemsFrom", jobs, values);
  const digest = Array.isArray(found) ? found[0]?.ref.digest : undefined;
  const list = digest ?? (items && evaluateTemplate(items, values)) ?? settings.completions;
  return { items: list, keepsFiles: settings.keepFiles };
}

/** Returns the part of the decision for a job that keeps its successful items. */
export function planItems(id: string, { current, earlier }: RunPair): Pick<PlannedJob, "message" | "keptItems"> {
  const status = memberOf(earlier.run.status?.jobs, id);
  return {
    message: describeKeptItems(keepableItems(status)),
    keptItems: { batchName: status?.batchName ?? "", runAttempt: current.run.status?.attempt ?? 1 },
  };
}
