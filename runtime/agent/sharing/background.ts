/**
 * Processes that Runs with `shared` leave behind keep running until their workspace is deleted or gets a TTL, which
 * signals that its users have finished.
 */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import { persistentWorkspaces } from "#api/resources.ts";
import { sharedOf } from "#api/runs/spec.ts";
import { awaitsJobEnd } from "#api/workspaces/job-end.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { done } from "#kube/outcome.ts";
import { type AgentDeps, killGraceMs } from "#runtime/agent/deps.ts";

/** Returns the name of the workspace through which the Run shares with other Runs. */
export const sharesIn = ({ spec }: Run): string | undefined => sharedOf(spec) && spec.workspace?.name;

/** Stops the background processes of a workspace, and resolves when they have exited. */
export async function endBackground({ executor }: AgentDeps, name: string): Promise<void> {
  const { backgroundOwners } = await executor.health();
  if (backgroundOwners?.includes(name)) await executor.cancel({ runUid: name, attempt: 1 }, killGraceMs);
}

/**
 * Creates a queue of workspace names, which stops the background processes of finished workspaces, and then releases
 * their packages.
 */
export function createBackgroundCleaner(
  deps: AgentDeps,
  workspaces: { get(name: string): PersistentWorkspace | undefined },
  releasePackages: (name: string) => Promise<void>,
): Controller {
  const { client, clock, random, logger, self } = deps;
  async function reconcile(name: string) {
    const workspace =
      workspaces.get(name) ??
      (await ignoreNotFound(client.of(persistentWorkspaces).get({ name, namespace: self.namespace })));
    if (workspace !== undefined && awaitsJobEnd(workspace)) return done;

    await endBackground(deps, name);
    if (workspace === undefined || workspace.metadata.deletionTimestamp) return done;

    await releasePackages(name);
    return done;
  }

  return createController({ name: "background", workers: 4, clock, random, logger, reconcile });
}
