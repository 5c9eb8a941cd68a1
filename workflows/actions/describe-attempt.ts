/** Describes the next attempt of a run, for the result and the preview of a Retry or a Skip. */

import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { failsRun } from "#machines/work/derive.ts";
import { listOf } from "../compile/field-error.ts";
import { conditionUsesOutputs } from "../inputs/input-use.ts";
import { instanceKey } from "../matrix/matrix.ts";
import { instanceKeys } from "../retry/job-work.ts";
import { wouldRun } from "../retry/retry-conditions.ts";
import { selectionOf, whyNotSelected } from "../reuse/selection.ts";
import { instanceStatuses, memberOf, resultOf } from "../values/values.ts";
import type { AttemptPlan } from "./attempt.ts";

/** Names the jobs that run again. By default, the list is short enough for a status. */
export function describeAttempt(attempt: AttemptPlan, maxNames?: number): string {
  const { failedItems, fromFailedStep } = attempt.context.options;
  const batches = atEveryDepth(attempt, ({ keptBatches }) => keptBatches);
  const steps = atEveryDepth(attempt, ({ keptSteps }) => keptSteps);
  const left = Object.entries(attempt.nextJobs)
    .filter(([, job]) => job.instances === undefined && failsRun(job))
    .map(([id]) => id);
  const warning = `the run will fail again, and dependent jobs can be skipped, unless you also retry ${listOf(left, maxNames)}`;
  return [
    describeReruns(attempt, maxNames),
    ...(failedItems ? describeItems(batches) : []),
    ...(fromFailedStep ? [describeSteps(steps, maxNames)] : []),
    ...(left.length > 0 ? [warning] : []),
  ].join("; ");
}

/** Collects entries from a run and from the child runs that it keeps. The ID of a nested job is `CALLER/JOB`. */
export function atEveryDepth<T>(
  attempt: AttemptPlan,
  entriesOf: (attempt: AttemptPlan) => Iterable<readonly [string, T]>,
): Map<string, T> {
  const nested = [...attempt.keptCalls].flatMap(([caller, inner]) =>
    [...atEveryDepth(inner, entriesOf)].map(([id, value]) => [`${caller}/${id}`, value] as const),
  );
  return new Map([...entriesOf(attempt), ...nested]);
}

function describeItems(batches: AttemptPlan["keptBatches"]): string[] {
  if (batches.size === 0) return ["no job has failed items"];

  const ids = (isKept: boolean) => [...batches.keys()].filter((id) => (batches.get(id) !== undefined) === isKept);
  const failedItemJobs = ids(true);
  const allItemJobs = ids(false);
  return [
    ...(failedItemJobs.length > 0 ? [`only the failed items run in: ${listOf(failedItemJobs)}`] : []),
    ...(allItemJobs.length > 0
      ? [`all items run, because the earlier results cannot be reused, in: ${listOf(allItemJobs)}`]
      : []),
  ];
}

function describeSteps(keptSteps: AttemptPlan["keptSteps"], maxNames?: number): string {
  if (keptSteps.size === 0) return "every job starts from its first step";

  const names = [...keptSteps].map(([id, { steps }]) => {
    const next = steps.find(({ phase }) => phase === "Waiting");
    return next ? `${id}/${next.name}` : `the end of ${id}`;
  });
  return `the run continues from ${listOf(names, maxNames)} with the files of the failed attempt`;
}

/** A job is `discarded` if it had succeeded and will be skipped. A cleanup job is expected to be skipped. */
type Rerun = readonly [id: string, outlook: Forecast | "discarded"];

/** A job that keeps its child run is represented by the jobs that the child runs again. */
function reruns(attempt: AttemptPlan): Rerun[] {
  const { context, keptCalls } = attempt;
  const forecasts = forecast(attempt);
  return [...context.set].flatMap(([job, rerun]): Rerun[] => {
    const own = forecasts.get(job) ?? "runs";
    const hasResults =
      memberOf(context.jobs, job)?.phase === "Succeeded" && !context.plan.jobs.get(job)?.if?.asksStatus;
    if (own === "skipped") return [[job, hasResults ? "discarded" : own]];

    const ids = rerun === "all" ? [job] : rerun.flatMap(({ runs }, index) => (runs ? instanceKey(job, index) : []));
    return ids.flatMap((id): Rerun[] => {
      const inner = keptCalls.get(id);
      if (inner === undefined) return [[id, own]];
      return reruns(inner).map(([each, nested]) => [`${id}/${each}`, nested === "runs" ? own : nested]);
    });
  });
}

function describeReruns(attempt: AttemptPlan, maxNames?: number): string {
  const groups = Map.groupBy(reruns(attempt), ([, each]) => each);
  const idsOf = (wanted: Rerun[1]) => groups.get(wanted)?.map(([id]) => id) ?? [];
  const [ids, undecided, discarded] = [idsOf("runs"), idsOf("undecided"), idsOf("discarded")];
  const removed = [...attempt.context.set].flatMap(([id, rerun]) =>
    rerun === "all"
      ? []
      : instanceKeys(attempt.context.jobs, id).filter((key) => !rerun.some(({ from }) => from === key)),
  );
  const count = ids.length === 1 ? "1 job" : `${ids.length} jobs`;
  const rerunSummary =
    ids.length === 0 ? "no jobs will run again" : `${count} will run again (${listOf(ids, maxNames)})`;
  return [
    rerunSummary,
    ...(undecided.length > 0 ? [`the new outputs decide whether to run ${listOf(undecided, maxNames)}`] : []),
    ...(discarded.length > 0 ? [`now skipped, without their earlier results: ${listOf(discarded, maxNames)}`] : []),
    ...(removed.length > 0 ? [`no longer in the matrix: ${listOf(removed)}`] : []),
  ].join("; ");
}

/** The condition of an `undecided` job reads outputs that the new attempt has yet to produce. */
export type Forecast = "runs" | "undecided" | "skipped";

/** Predicts which of the reopened jobs their conditions let run, if no further job fails. */
function forecast({ context, nextJobs }: AttemptPlan): ReadonlyMap<string, Forecast> {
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
      if (whyNotSelected(selectionOf(plan, run.spec, job, values.dialect))) return "skipped";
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
