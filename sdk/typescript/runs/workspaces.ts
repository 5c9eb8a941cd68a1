import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { persistentWorkspaces } from "#api/resources.ts";
import { pendingSave } from "#api/workspaces/save.ts";
import { watchObject } from "#kube/watch-object.ts";
import type { ClientContext } from "#sdk/context.ts";

async function waitUntil(
  workspace: PersistentWorkspace,
  until: (workspace: PersistentWorkspace) => boolean,
  context: ClientContext,
): Promise<PersistentWorkspace> {
  const key = { namespace: context.namespace, name: workspace.metadata.name };
  return until(workspace)
    ? workspace
    : ((await watchObject(persistentWorkspaces, key, { until }, context)) ?? workspace);
}

/** Waits until a requested save has succeeded or failed. */
export function waitForSave(workspace: PersistentWorkspace, context: ClientContext): Promise<PersistentWorkspace> {
  const isSaving = ({ spec, status }: PersistentWorkspace) =>
    status?.save ? pendingSave(status) !== undefined : spec.save && status?.phase === "Bound";
  return waitUntil(workspace, (current) => !isSaving(current), context);
}

/** Creates a workspace that has the settings of `source`, and restores its archive. */
export function restoreWorkspace(
  source: PersistentWorkspace,
  archive: string,
  name: string,
  { client, namespace }: ClientContext,
): Promise<PersistentWorkspace> {
  const { save: _, ...settings } = source.spec;
  const spec = { ...settings, restoreFrom: { name: source.metadata.name, archive } };
  return client.of(persistentWorkspaces).create({ metadata: { namespace, name }, spec });
}

/** Waits until a restore has succeeded or failed. */
export const waitForRestore = (workspace: PersistentWorkspace, context: ClientContext): Promise<PersistentWorkspace> =>
  waitUntil(workspace, ({ status }) => status?.restoreTime !== undefined || status?.phase === "Lost", context);
