import { isFromArchive } from "#api/archive/api.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { batches, persistentWorkspaces, runs, workflowRuns } from "#api/resources.ts";
import { readArchivedFamily } from "#clients/archive-client.ts";
import { findContinuation } from "#clients/find-continuation.ts";
import { listAll } from "#kube/client.ts";
import type { Client, ResourceClient } from "#kube/resource.ts";
import { calledRunName } from "../runs/calls.ts";
import { maxLevels } from "../templates/uses.ts";
import { readChangedTemplates, readRevision } from "./changed-templates.ts";
import type { RetryTarget } from "./preview-retry.ts";
import { asRecreated } from "./recreated-run.ts";

/** Reads the objects that `krt` and the console need to preview a Retry or a Skip, with the user's permissions. */
export async function readRetryTarget(
  name: string,
  retry: WorkflowActionSpec["retry"],
  { client, namespace }: { readonly client: Client; readonly namespace: string },
): Promise<RetryTarget> {
  const run = await client.of(workflowRuns).get({ name, namespace });
  const continuation = await findContinuation(run, client);
  if (isFromArchive(run)) {
    const { snapshot, calledRuns } = await readArchivedFamily(client, run.metadata);
    return {
      run: asRecreated(run),
      revision: snapshot,
      runUids: [],
      calledRuns: calledRuns.map(asRecreated),
      changedTemplates: await readChangedTemplates(client, run, snapshot),
      continuation,
    };
  }

  const calledRuns: WorkflowRun[] = [];
  for (let level = 1, callers = [run]; level < maxLevels && callers.length > 0; level++) {
    const called = await listChildren(callers.filter(hasCalls), client.of(workflowRuns));
    calledRuns.push(...called);
    callers = called;
  }

  const owners = [run, ...calledRuns.filter(({ status }) => status?.phase !== "Succeeded")];
  const [revision, childRuns, childBatches, workspaces, execRuns] = await Promise.all([
    readRevision(client, run),
    listChildren([run], client.of(runs)),
    listChildren(owners, client.of(batches)),
    retry?.fromFailedStep ? listChildren(owners, client.of(persistentWorkspaces)) : [],
    retry?.fromFailedStep ? listChildren(owners, client.of(runs), labels.exec) : [],
  ]);
  return {
    run,
    revision,
    runUids: childRuns.map(({ metadata }) => metadata.uid),
    calledRuns,
    batches: childBatches,
    jobWorkspaces: workspaces,
    workspaceRuns: execRuns,
    changedTemplates: await readChangedTemplates(client, run, revision),
    continuation,
  };
}

const hasCalls = ({ status }: WorkflowRun): boolean => Object.values(status?.jobs ?? {}).some(calledRunName);

/** Keeps the URL of a list request short. */
const ownersPerRequest = 64;

async function listChildren<T extends KubeObject>(
  owners: readonly WorkflowRun[],
  api: ResourceClient<T>,
  ownerLabel: string = labels.workflowRunUID,
): Promise<T[]> {
  const lists: (readonly T[])[] = [];
  for (let start = 0; start < owners.length; start += ownersPerRequest) {
    const uids = owners.slice(start, start + ownersPerRequest).map(({ metadata }) => metadata.uid);
    const labelSelector = `${ownerLabel} in (${uids.join(",")})`;
    lists.push((await listAll(api, { namespace: owners[0]?.metadata.namespace, labelSelector })).items);
  }

  return lists.flat();
}
