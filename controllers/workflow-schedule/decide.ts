/** Decides what one `on.schedule` entry requires now, following the rules of a CronJob. This module is pure. */

import { scheduleSubmitter } from "#api/identity.ts";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { labelValue, scheduledRunName } from "#api/names.ts";
import { parseTime } from "#api/time.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import type { Schedule } from "#workflows/plain/triggers.ts";
import { dueTime } from "#workflows/schedule.ts";
import { findObserved } from "./observed.ts";

export interface Decision {
  /** Runs that exceed the history limit or are being replaced. */
  readonly remove: readonly WorkflowRun[];
  /**
   * `time` is the scheduled time, in milliseconds since the epoch. The run's name is derived from it, so the run cannot be
   * created twice.
   */
  readonly start?: { readonly run: New<WorkflowRun>; readonly time: number };
}

/** @param runs all runs of the Workflow */
export function decide(
  workflow: Workflow,
  [index, entry]: [number, Schedule],
  runs: readonly WorkflowRun[],
  now: number,
): Decision {
  const { metadata, status } = workflow;
  const { concurrencyPolicy, successfulJobsHistoryLimit = 3, failedJobsHistoryLimit = 1, inputs } = entry;
  const created = (run: WorkflowRun) => parseTime(run.metadata.creationTimestamp) ?? 0;
  const own = runs
    .filter((run) => run.metadata.labels?.[labels.schedule] === `${index}`)
    .sort((a, b) => created(b) - created(a));
  const beyond = (phase: string, limit: number) => own.filter((run) => run.status?.phase === phase).slice(limit);
  const remove = [...beyond("Succeeded", successfulJobsHistoryLimit), ...beyond("Failed", failedJobsHistoryLimit)];
  const since = parseTime(findObserved(workflow, entry)?.since ?? metadata.creationTimestamp) ?? now;
  const time = dueTime(entry, Math.max(since, parseTime(status?.lastScheduleTime) ?? 0), now);
  if (time === undefined || entry.suspend) return { remove };
  const name = scheduledRunName(metadata.name, index, time);
  const active = own.filter((run) => !hasEnded(run.status?.phase) && run.metadata.name !== name);
  if (concurrencyPolicy === "Forbid" && active.length > 0) return { remove };
  const run: New<WorkflowRun> = {
    metadata: {
      name,
      namespace: metadata.namespace ?? "",
      annotations: { [annotations.submitter]: scheduleSubmitter },
      labels: { [labels.workflow]: labelValue(metadata.name), [labels.schedule]: `${index}` },
    },
    spec: { workflowRef: { name: metadata.name }, ...(inputs && { inputs }) },
  };
  const replaced = concurrencyPolicy === "Replace" ? active : [];
  // Removing a run that exists but is not recorded yet would cause it to be started again.
  return { remove: [...remove.filter((old) => old.metadata.name !== name), ...replaced], start: { run, time } };
}
