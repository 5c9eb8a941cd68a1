import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { keyOf, objectKey } from "#api/meta.ts";
import { findCondition } from "#api/status/conditions.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { by, type Metric } from "#process/metrics.ts";
import { parseTime } from "#util/time.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { type Entry, firstOpenTime, recordedEntries } from "#workflows/schedules/scheduled-run.ts";
import { isFailing } from "./workflow-result/results.ts";
import { expectedSuccessTime } from "./workflow-schedule/results.ts";

/** The entries of a Workflow that are not suspended, and the first time of each entry that has no run yet. */
interface ActiveSchedule {
  readonly entries: readonly Entry[];
  readonly openTimes: readonly number[];
}

/** Evaluating every cron line would make each scrape slow. */
const activeSchedules = new WeakMap<Workflow, ActiveSchedule>();

function activeScheduleOf(workflow: Workflow): ActiveSchedule {
  const cached = activeSchedules.get(workflow);
  if (cached !== undefined) return cached;

  const entries = recordedEntries(workflow)?.filter(({ spec }) => !spec.suspend) ?? [];
  const schedule = { entries, openTimes: entries.flatMap((entry) => firstOpenTime(entry) ?? []) };
  activeSchedules.set(workflow, schedule);
  return schedule;
}

const secondsSinceFirst = (times: readonly number[], now: number): number => (now - Math.min(now, ...times)) / 1000;

/** A Workflow can stop compiling without an edit, for example in an upgrade. Its triggers then start no runs. */
function hasBlockedTrigger({ spec, status }: Workflow): boolean {
  if (findCondition(status?.conditions, "Valid")?.status !== "False") return false;

  const { schedule, webhook } = plainTriggers(spec);
  return webhook !== undefined || schedule.some(({ suspend }) => !suspend);
}

/** Only an entry's own runs end its failure, so that other runs of the Workflow cannot hide it. */
const hasFailure = (workflow: Workflow): boolean =>
  isFailing(workflow.status) || activeScheduleOf(workflow).entries.some(({ status }) => isFailing(status));

function scheduleDelaySeconds(workflow: Workflow, now: number): number | undefined {
  const { openTimes } = activeScheduleOf(workflow);
  return openTimes.length === 0 ? undefined : secondsSinceFirst(openTimes, now);
}

function scheduleStallSeconds(workflow: Workflow, runs: readonly WorkflowRun[], now: number): number | undefined {
  const { entries } = activeScheduleOf(workflow);
  const times = entries.flatMap((entry) => expectedSuccessTime(entry, runs) ?? []);
  return entries.length === 0 ? undefined : secondsSinceFirst(times, now);
}

/** The caches that the metrics read. */
export interface MetricSources {
  readonly workflows: { values(): Iterable<Workflow> };
  readonly workflowRuns: { values(): Iterable<WorkflowRun>; readonly size: number };
  readonly runs: { readonly size: number };
  readonly batches: { readonly size: number };
}

/**
 * Returns the metrics of Workflows and stored objects. They come from the objects, so a restart does not reset them.
 */
export function workflowMetrics({ workflows, runs, workflowRuns, batches }: MetricSources, now: number): Metric[] {
  const unfinished = Map.groupBy(
    [...workflowRuns.values()].filter((run) => !hasEnded(run.status?.phase) && !isTrial(run)),
    ({ metadata, spec }) => objectKey(metadata.namespace, spec.workflowRef?.name),
  );
  const perWorkflow = (name: string, help: string, measure: (workflow: Workflow) => number | undefined): Metric => ({
    name: `kruntimes_workflow_${name}`,
    type: "gauge",
    help,
    samples: [...workflows.values()].flatMap((workflow) => {
      const { metadata } = workflow;
      const value = measure(workflow);
      const labels = { workflow_namespace: metadata.namespace ?? "", workflow: metadata.name };
      return value === undefined ? [] : { labels, value };
    }),
  });
  return [
    perWorkflow(
      "failing",
      "1 if the Workflow or one of its schedule entries has not succeeded since its last failure, or if the Workflow has an active trigger and is invalid. Otherwise 0.",
      (workflow) => Number(hasFailure(workflow) || hasBlockedTrigger(workflow)),
    ),
    perWorkflow(
      "last_success_timestamp_seconds",
      "Time at which a run last succeeded, or 0 if no run has succeeded.",
      ({ status }) => (parseTime(status?.lastSuccessTime) ?? 0) / 1000,
    ),
    perWorkflow("schedule_delay_seconds", "How long a scheduled run has been overdue.", (workflow) =>
      scheduleDelaySeconds(workflow, now),
    ),
    perWorkflow(
      "schedule_stall_seconds",
      "How long a scheduled run has been unfinished after the next scheduled time, without a success of its entry.",
      (workflow) => scheduleStallSeconds(workflow, unfinished.get(keyOf(workflow)) ?? [], now),
    ),
    by("kind", "kruntimes_stored_objects", "gauge", "Number of Runs, WorkflowRuns and Batches in the cluster.", {
      Run: runs.size,
      WorkflowRun: workflowRuns.size,
      Batch: batches.size,
    }),
  ];
}
