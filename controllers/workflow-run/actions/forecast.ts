/** Predicts which of the reopened jobs their conditions let run, if no further job fails. */
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { failsRun } from "#machines/work/derive.ts";
import { conditionUsesOutputs } from "#workflows/inputs/input-use.ts";
import { wouldRun } from "#workflows/retry/retry-conditions.ts";
import { whyNotSelected } from "#workflows/reuse/selection.ts";
import { instanceStatuses, memberOf, resultOf } from "#workflows/values/values.ts";
import type { AttemptPlan } from "./attempt.ts";

/** The condition of an `undecided` job reads outputs that the new attempt has yet to produce. */
export type Forecast = "runs" | "undecided" | "skipped";

export function forecast({ context, nextJobs }: AttemptPlan): ReadonlyMap<string, Forecast> {
  const { run, plan, set, values } = context;
  const assumed = new Map<string, JobStatus["phase"]>();
  const succeeds = (id: string): boolean => {
    const kept = memberOf(nextJobs, id);
    return assumed.has(id) ? assumed.get(id) === "Succeeded" : kept !== undefined && resultOf(kept) === "success";
  };

  const forecasts = new Map<string, Forecast>();
  // A job has more ancestors than each of its ancestors, so the results of those are known before it.
  const reopened = [...plan.jobs.values()].filter(({ id }) => set.has(id));
  for (const job of reopened.sort((a, b) => a.ancestors.length - b.ancestors.length)) {
    const { id } = job;
    const predict = (): Forecast => {
      // A matrix that keeps some of its instances has already started.
      if (set.get(id) !== "all") return "runs";
      if (values.dialect?.whyNotSelected(id) ?? whyNotSelected(plan, run.spec, job)) return "skipped";
      if (!job.if?.asksStatus && !job.ancestors.every(succeeds)) return "skipped";

      const running = job.needs.filter((need) => (forecasts.get(need) ?? "skipped") !== "skipped");
      if (conditionUsesOutputs(job, running)) return "undecided";
      return wouldRun(job, nextJobs, values, (other) => assumed.get(other)) ? "runs" : "skipped";
    };

    const prediction = predict();
    const keepsFailure = instanceStatuses(nextJobs, id).some(failsRun);
    forecasts.set(id, prediction);
    assumed.set(id, prediction === "skipped" ? "Skipped" : keepsFailure ? "Failed" : "Succeeded");
  }

  return forecasts;
}
