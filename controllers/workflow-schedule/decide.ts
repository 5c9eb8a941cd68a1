/** What one entry of `on.schedule` asks for now, by the rules of a CronJob. Pure. */

import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { labelValue, scheduledRunName } from "#api/names.ts";
import { parseTime } from "#api/time.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import type { Schedule } from "#workflows/plain/triggers.ts";
import { dueTime } from "#workflows/schedule.ts";
import { findObserved } from "./observed.ts";

export interface Decision {
  /** Beyond the history, or replaced. */
  readonly remove: readonly WorkflowRun[];
  /** `time` is the one that it is for, milliseconds since the epoch. Its name says so: it cannot be created twice. */
  readonly start?: { readonly run: New<WorkflowRun>; readonly time: number };
}

/** @param runs all of the Workflow */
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
      labels: { [labels.workflow]: labelValue(metadata.name), [labels.schedule]: `${index}` },
    },
    spec: { workflowRef: { name: metadata.name }, ...(inputs && { inputs }) },
  };
  const replaced = concurrencyPolicy === "Replace" ? active : [];
  // One that is there, and not yet written down, would be started again.
  return { remove: [...remove.filter((old) => old.metadata.name !== name), ...replaced], start: { run, time } };
}
