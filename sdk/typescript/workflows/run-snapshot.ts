import { isFromArchive } from "#api/archive/api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { readArchivedFamily } from "#clients/archive-client.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { isForbidden, isNotFound } from "#kube/transport.ts";
import { readTemplateSnapshot, type TemplateSnapshot } from "#workflows/templates/snapshot.ts";
import { topLevelRun } from "./submitted-workflow.ts";

/**
 * Reads the definitions that a run has saved when it started. For a called run, `workflow` is the called Workflow.
 * Returns undefined if the run has no snapshot, or if the caller may not read it.
 */
export async function readRunSnapshot(client: Client, run: WorkflowRun): Promise<TemplateSnapshot | undefined> {
  try {
    return await read(client, run);
  } catch (error) {
    if (isForbidden(error) || isNotFound(error)) return undefined;
    throw error;
  }
}

async function read(client: Client, run: WorkflowRun): Promise<TemplateSnapshot | undefined> {
  const name = run.status?.snapshotRef?.name;
  if (name === undefined) return undefined;

  const root = await topLevelRun(client, run);
  if (root === undefined) return undefined;

  const revision = isFromArchive(root)
    ? (await readArchivedFamily(client, root.metadata)).snapshot
    : await client.of(controllerRevisions).get({ name, namespace: root.metadata.namespace });
  const result = revision && readTemplateSnapshot(revision, root);
  if (!result?.ok) return undefined;
  if (root === run) return result.snapshot;

  const workflow = result.snapshot.workflows.find((called) => called.name === run.spec.workflowRef?.name);
  return workflow && { ...result.snapshot, workflow };
}
