/** Finds the workspaces that users can still debug or continue, and that therefore outlive their Pod. */

import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { objectKey } from "#api/meta.ts";
import { failedJobBudgetOf, savesWorkspaces } from "#api/runtimes/spec.ts";
import { jobIdFinder } from "#api/workflows/moved-instances.ts";
import { evictionThresholdOf } from "#api/workspaces/eviction.ts";
import { noFailedJobBudget } from "#api/workspaces/save.ts";
import type { Informers } from "#controllers/informers.ts";
import { workspaceNameOf } from "#workflows/children/workspace.ts";
import { runtimeKeyOf } from "./jobs.ts";

/**
 * Whether the workspace has the latest files of a failed job, even if a Retry is about to reclaim them. Nobody is
 * likely to debug a cancelled job.
 */
export function isOfFailedJob(workspace: PersistentWorkspace, { workflowRuns }: Informers): boolean {
  if (evictionThresholdOf(workspace) !== "NearlyFull") return false;

  const { metadata } = workspace;
  const owner = metadata.ownerReferences?.find(({ controller }) => controller);
  const run = workflowRuns.get(objectKey(metadata.namespace, owner?.name));
  const id = jobIdFinder(run?.status?.jobs)(workspace);
  const job = run?.status?.jobs?.[id];
  if (run === undefined || job === undefined) return false;

  return job.phase !== "Cancelled" && metadata.name === workspaceNameOf(run, id, job);
}

/** Returns the budget within which a failed job's files are saved, or undefined if they are deleted with their Pod. */
export function failedJobBudgetFor(workspace: PersistentWorkspace, informers: Informers): number | undefined {
  const runtime = informers.runtimes.get(runtimeKeyOf(workspace));
  const bytes = runtime === undefined ? 0 : failedJobBudgetOf(runtime.spec);
  return bytes > 0 && isOfFailedJob(workspace, informers) ? bytes : undefined;
}

/** Returns why a failed job's files are not saved, if the budget is the only obstacle. */
export function whyNotSaved(workspace: PersistentWorkspace, informers: Informers): string | undefined {
  const spec = informers.runtimes.get(runtimeKeyOf(workspace))?.spec;
  const hasNoBudget = spec !== undefined && savesWorkspaces(spec) && failedJobBudgetOf(spec) === 0;
  if (!hasNoBudget || workspace.status?.save !== undefined || !isOfFailedJob(workspace, informers)) return undefined;
  return `the files were not saved, because ${noFailedJobBudget}`;
}
