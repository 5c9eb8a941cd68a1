/** Relates a job that calls a Workflow to its child WorkflowRun. */

import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import type { Reopening } from "#machines/job/status.ts";
import { isActive } from "#machines/work/derive.ts";
import { memberOf } from "../values/values.ts";

/** Whether a Resume of this specific run would have an effect, because it is suspended or has a waiting gate. */
export function waitsForResume({ status }: WorkflowRun): boolean {
  return status?.suspended === true || Object.values(status?.jobs ?? {}).some(({ phase }) => phase === "Suspended");
}

/** Returns the WorkflowRun that owns an object. */
export function ownerOf(child: KubeObject | undefined) {
  const owner = child?.metadata.ownerReferences?.find((reference) => reference.controller);
  return owner?.kind === workflowRuns.kind ? owner : undefined;
}

/** Returns the job that a run was created for. */
export const jobIn = (parent: WorkflowRun, { metadata }: KubeObject) =>
  memberOf(parent.status?.jobs, metadata.labels?.[labels.job] ?? "");

/** Whether that job still waits for this run or Batch. */
export function isNeededBy(parent: WorkflowRun, run: KubeObject): boolean {
  const job = jobIn(parent, run);
  return job?.phase === "Running" && (job.workflowRunName ?? job.batchName) === run.metadata.name;
}

/** Returns the name of a job's child WorkflowRun, or of the child that a retried job has yet to continue. */
export function calledRunName({ workflowRunName, attempt, opened }: Partial<JobStatus> = {}): string | undefined {
  return workflowRunName ?? (opened?.attempt === attempt ? opened?.call?.name : undefined);
}

/** Whether a retried job continues this child, which still has the status of its previous attempt. */
export const awaitsNextAttempt = (
  { workflowRunName, opened }: Partial<JobStatus>,
  { metadata, status }: WorkflowRun,
): boolean =>
  workflowRunName === metadata.name &&
  opened?.call?.name === metadata.name &&
  (status?.rootAttempt ?? 0) < opened.call.rootAttempt;

/** Returns the Retry that a finished child run must follow. A stopping job also waits for that attempt to end. */
export function retryByCaller(parent: WorkflowRun | undefined, run: WorkflowRun): Reopening["call"] {
  const job = parent && jobIn(parent, run);
  return job && isActive(job) && awaitsNextAttempt(job, run) ? job.opened?.call : undefined;
}
