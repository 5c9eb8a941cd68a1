/** Finds the runs that have done the work of a Workflow, in the cluster and in the archive. */
import { archiveSelector } from "#api/archive/api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { isIgnoredAfterRestore } from "#api/kubernetes/restored.ts";
import { labels } from "#api/labels.ts";
import { workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { createSummaryClient, listAll } from "#kube/client.ts";
import type { Client } from "#kube/resource.ts";
import { isForbidden, isNotFound } from "#kube/transport.ts";
import { listArchived } from "./archive-client.ts";

/** The clocks of the controller and the API server differ, so a run can seem to be older than its scheduled time. */
const maxSkewMs = 3_600_000;

/** Whether a run in the cluster does the work of the Workflow, or has done it. */
export const countsFor = (workflow: string, run: WorkflowRun): boolean =>
  run.spec.workflowRef?.name === workflow &&
  !isTrial(run) &&
  (hasEnded(run.status?.phase) || !isIgnoredAfterRestore(run));

/**
 * Lists the top-level runs of a Workflow. An archive that is down is an error, because its successes would run again.
 */
export async function findRuns(
  workflow: string,
  firstTime: number,
  { client, namespace }: { readonly client: Client; readonly namespace: string },
): Promise<{ readonly runs: WorkflowRun[]; readonly searched: string }> {
  // The cluster is read first, so a run that moves to the archive in the meantime is in at least one list.
  const { items } = await listAll(createSummaryClient(client.transport).of(workflowRuns), {
    namespace,
    labelSelector: `!${labels.workflowRunUID}`,
  });
  const live = items.filter((run) => countsFor(workflow, run));
  try {
    const fieldSelector = archiveSelector({ workflow, since: new Date(Math.max(0, firstTime - maxSkewMs)) });
    const archived = await listArchived(client, { namespace, fieldSelector, limit: Infinity });
    return {
      runs: [...live, ...archived.items.filter((run) => !isTrial(run))],
      searched: "the cluster and the archive",
    };
  } catch (error) {
    if (isNotFound(error)) return { runs: live, searched: "the cluster, which has no archive" };
    if (isForbidden(error)) return { runs: live, searched: "only the cluster, because you may not read an archive" };
    throw error;
  }
}
