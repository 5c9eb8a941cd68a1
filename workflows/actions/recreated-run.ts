import type { JobStatus, WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { restoreWorkflowRun, workflowRunStatus } from "#machines/workflow-run/machine.ts";

/** Returns the status with which a recreated run continues the statechart of an archived run. */
export function inheritedStatus({ metadata: { uid }, status }: WorkflowRun): WorkflowRunStatus {
  const { appliedActions: _, ...rest } = workflowRunStatus(restoreWorkflowRun(status));
  return {
    ...rest,
    ...(rest.jobs && { jobs: withoutSavedFiles(rest.jobs) }),
    restoredFrom: { uid, originalUid: rest.restoredFrom?.originalUid ?? uid },
  };
}

/** The store keeps a job's saved files only while its run is in the cluster, so a Retry must not rely on them. */
const withoutSavedFiles = (jobs: Readonly<Record<string, JobStatus>>): Record<string, JobStatus> =>
  Object.fromEntries(Object.entries(jobs).map(([id, { savedFiles: _, ...job }]) => [id, job]));

/** Returns an archived run as a Retry or a Skip would find it after its recreation. */
export const asRecreated = (archived: WorkflowRun) => ({ ...archived, status: inheritedStatus(archived) });
