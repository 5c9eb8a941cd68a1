/** `krt workflow retry --dry-run` makes the controller's decision locally, so it only needs to read. */
import { isFromArchive } from "#api/archive-api.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import { labels } from "#api/labels.ts";
import { batches, persistentWorkspaces, runs, workflowRuns } from "#api/resources.ts";
import { inheritedStatus } from "#controllers/workflow-restore/retry-archived.ts";
import { previewRetry, type RetryTarget } from "#controllers/workflow-run/actions/preview-retry.ts";
import { readArchivedFamily } from "#kube/archive-client.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { listAll } from "#kube/client.ts";
import { orNothing } from "#kube/or-nothing.ts";
import { ActionError } from "#sdk/workflows/action-request.ts";
import type { ClusterContext } from "./context.ts";

/**
 * Describes the jobs that a Retry would run again.
 *
 * @throws ActionError if the controller would reject the Retry
 */
export async function dryRunRetry(
  name: string,
  retry: WorkflowActionSpec["retry"],
  cluster: ClusterContext,
): Promise<string> {
  const target = await readTarget(name, retry, cluster);
  const { outcome, reason, message = "" } = previewRetry(target, retry ?? {}, cluster.env.clock.now());
  if (outcome === "Failed") throw new ActionError("FailedPrecondition", message, { ...(reason && { reason }) });
  return message;
}

async function readTarget(
  name: string,
  retry: WorkflowActionSpec["retry"],
  { client, namespace }: ClusterContext,
): Promise<RetryTarget> {
  const run = await client.of(workflowRuns).get({ name, namespace });
  if (isFromArchive(run)) {
    const { snapshot } = await readArchivedFamily(client, run.metadata);
    return { run: { ...run, status: inheritedStatus(run) }, revision: snapshot, runUids: [], batches: [] };
  }
  const ref = run.status?.snapshotRef;
  const children = { namespace, labelSelector: `${labels.workflowRunUID}=${run.metadata.uid}` };
  const [revision, childRuns, childBatches, workspaces] = await Promise.all([
    ref && orNothing(client.of(controllerRevisions).get({ ...ref, namespace })),
    listAll(client.of(runs), children),
    listAll(client.of(batches), children),
    retry?.fromFailedStep ? listAll(client.of(persistentWorkspaces), children) : { items: [] },
  ]);
  return {
    run,
    revision,
    runUids: childRuns.items.map(({ metadata }) => metadata.uid),
    batches: childBatches.items,
    jobWorkspaces: workspaces.items,
  };
}
