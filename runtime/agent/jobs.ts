/** What steps start in the background lives as long as their job. A Pod knows a job by its workspace, which gets a TTL when the job is over. */
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import { labels, stepComponent } from "#api/labels.ts";
import { persistentWorkspaces } from "#api/resources.ts";
import { type Controller, createController } from "#kube/controller.ts";
import { orNothing } from "#kube/or-nothing.ts";
import { done } from "#kube/outcome.ts";
import { type AgentDeps, killGraceMs } from "./deps.ts";
import type { WorkspaceView } from "./workspaces.ts";

/** Name of the workspace of the job that the Run is a step of. */
export const jobOf = ({ metadata, spec }: Run): string | undefined =>
  metadata.labels?.[labels.component] === stepComponent ? spec.workspace?.name : undefined;

/** Whether the job of that workspace is over. */
export const isOver = ({ metadata, spec }: PersistentWorkspace): boolean =>
  spec.ttlSecondsAfterUnused !== undefined || metadata.deletionTimestamp !== undefined;

/** A queue of names of workspaces: the processes of those jobs are ended that are over. */
export function createJobEnder(deps: AgentDeps, workspaces: Pick<WorkspaceView, "get">): Controller {
  const { client, clock, random, logger, executor, self } = deps;
  async function reconcile(name: string) {
    const workspace =
      workspaces.get(name) ??
      (await orNothing(client.of(persistentWorkspaces).get({ name, namespace: self.namespace })));
    if (workspace !== undefined && !isOver(workspace)) return done;
    const { backgroundOwners } = await executor.health();
    if (backgroundOwners?.includes(name)) await executor.cancel({ runUid: name, attempt: 1 }, killGraceMs);
    return done;
  }
  return createController({ name: "job-end", workers: 4, clock, random, logger, reconcile });
}
