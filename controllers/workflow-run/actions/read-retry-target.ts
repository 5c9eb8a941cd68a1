import { isFromArchive } from "#api/archive-api.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import { labels } from "#api/labels.ts";
import { batches, persistentWorkspaces, runs, workflowRuns } from "#api/resources.ts";
import { inheritedStatus } from "#controllers/workflow-restore/retry-archived.ts";
import { readArchivedFamily } from "#kube/archive-client.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { listAll } from "#kube/client.ts";
import { orNothing } from "#kube/or-nothing.ts";
import type { Client } from "#kube/resource.ts";
import type { RetryTarget } from "./preview-retry.ts";

/** Reads the objects that `krt` and the console need to preview a Retry, with the user's permissions. */
export async function readRetryTarget(
  name: string,
  retry: WorkflowActionSpec["retry"],
  { client, namespace }: { readonly client: Client; readonly namespace: string },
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
