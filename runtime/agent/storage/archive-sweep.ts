import { persistentWorkspaces, workflowRuns } from "#api/resources.ts";
import { hasEnded } from "#api/workflow-phases.ts";
import { pendingRestore } from "#api/workspace-save.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { createSummaryClient } from "#kube/client.ts";
import { loadJobDetails } from "#kube/job-details.ts";
import type { CacheStore } from "#stores/port.ts";
import { pages, type SweepDeps } from "../artifacts/artifact-sweep.ts";

type Deps = Pick<SweepDeps, "client" | "clock" | "namespace">;

/** The names of archives and their objects start with the ID of the save. */
const saveOf = (name: string | undefined) => name?.split(".", 1)[0];

/** Removes the saved workspaces that no workspace and no unfinished WorkflowRun refers to. */
export async function sweepSavedWorkspaces(
  deps: Deps,
  store: CacheStore,
  minAgeMs: number,
  signal: AbortSignal,
): Promise<void> {
  const old = (await store.list()).filter(({ modifiedAt }) => deps.clock.now() - modifiedAt >= minAgeMs);
  if (old.length === 0) return;
  const needed = new Set<string | undefined>();
  // A reference moves between a workspace and its job, and is written to the new holder before the old holder drops it.
  for (const scan of [inWorkspaces, inJobs, inWorkspaces, inJobs]) {
    for await (const reference of scan(deps, signal)) needed.add(saveOf(reference));
  }
  await store.delete(old.map(({ name }) => name).filter((name) => !needed.has(saveOf(name))));
}

async function* inWorkspaces({ client, namespace }: Deps, signal: AbortSignal): AsyncGenerator<string | undefined> {
  for await (const workspace of pages(client, persistentWorkspaces, { namespace, signal }))
    yield pendingRestore(workspace) ? workspace.spec.restoreFrom?.archive : workspace.status?.save?.request;
}

async function* inJobs({ client, namespace }: Deps, signal: AbortSignal): AsyncGenerator<string | undefined> {
  for await (const summary of pages(createSummaryClient(client.transport), workflowRuns, { namespace, signal })) {
    if (hasEnded(summary.status?.phase)) continue;
    const { status } = await loadJobDetails(client.of(controllerRevisions), summary, signal);
    for (const job of Object.values(status?.jobs ?? {})) yield job.savedFiles;
  }
}
