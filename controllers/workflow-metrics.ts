import type { Workflow } from "#api/kinds/workflow.ts";
import { by, type Metric } from "#process/metrics.ts";
import { parseTime } from "#util/time.ts";
import { firstOpenTime, recordedEntries } from "#workflows/scheduled-run.ts";
import type { Informers } from "./informers.ts";
import { isFailing } from "./workflow-result/results.ts";

/** Evaluating every cron line would make each scrape slow. */
const openTimes = new WeakMap<Workflow, readonly number[]>();

function scheduleDelaySeconds(workflow: Workflow, now: number): number | undefined {
  const times =
    openTimes.get(workflow) ?? recordedEntries(workflow)?.flatMap((entry) => firstOpenTime(entry) ?? []) ?? [];
  openTimes.set(workflow, times);
  return times.length === 0 ? undefined : Math.max(0, now - Math.min(...times)) / 1000;
}

/** Returns the metrics of Workflows and stored objects. They come from the objects, so a restart does not reset them. */
export function workflowMetrics({ workflows, runs, workflowRuns, batches }: Informers, now: number): Metric[] {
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
    perWorkflow("failing", "1 if a run has failed and no run has succeeded since, and 0 otherwise.", ({ status }) =>
      Number(isFailing(status)),
    ),
    perWorkflow(
      "last_success_timestamp_seconds",
      "Time at which a run last succeeded, or 0 if no run has succeeded.",
      ({ status }) => (parseTime(status?.lastSuccessTime) ?? 0) / 1000,
    ),
    perWorkflow("schedule_delay_seconds", "How long a scheduled run has been overdue.", (workflow) =>
      scheduleDelaySeconds(workflow, now),
    ),
    by("kind", "kruntimes_stored_objects", "gauge", "Number of Runs, WorkflowRuns and Batches in the cluster.", {
      Run: runs.size,
      WorkflowRun: workflowRuns.size,
      Batch: batches.size,
    }),
  ];
}
