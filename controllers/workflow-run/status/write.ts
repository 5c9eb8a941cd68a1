import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { workflowRuns } from "#api/resources.ts";
import { withStatus } from "#api/status/with-status.ts";
import { pageName } from "#api/workflows/job-changes.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { nextPage, pagesOf, withPages } from "#kube/job-details.ts";
import type { Client } from "#kube/resource.ts";
import { isAlreadyExists } from "#kube/transport.ts";
import { isChildOf } from "#workflows/children/meta.ts";
import type { WorkflowPlan } from "#workflows/plan.ts";
import { buildTemplateSnapshot } from "#workflows/templates/snapshot.ts";
import { bytesOf, maxStoredBytes } from "./budget.ts";
import { needsPages, planPages } from "./pages.ts";
import { summarizeJobs, withArtifacts } from "./summary.ts";

/**
 * Stores a complete status, and returns the complete run. New pages are created first, and take effect only with the
 * status that names them, so a crash or a conflict leaves nothing but an unused page.
 */
export async function writeStatus(
  client: Client,
  run: WorkflowRun,
  status: WorkflowRunStatus,
  plan?: WorkflowPlan,
): Promise<WorkflowRun> {
  const write = (stored: WorkflowRunStatus) => client.of(workflowRuns).update(withStatus(run, stored), "status");
  const before = pagesOf(run);
  const isSummary = status.jobDetails !== undefined;
  if (isSummary || (before === undefined && !needsPages(run, status, plan))) return write(status);

  const { jobs = {} } = status;
  const { kept, added, recent } = planPages(before ?? [], jobs);
  const pages = [...kept];
  for (const changes of added) pages.push(nextPage(pages, await createPage(client, run, changes), changes));
  const stored = { ...status, jobs: summarizeJobs(jobs), jobDetails: { pages: pages.map(({ name }) => name), recent } };
  if (hasEnded(status.phase)) stored.jobs = withArtifacts(stored.jobs, jobs, maxStoredBytes - bytesOf(stored));
  return withPages(await write(stored), pages);
}

async function createPage(client: Client, run: WorkflowRun, changes: string): Promise<string> {
  const revisions = client.of(controllerRevisions);
  const name = pageName(run.metadata.uid, changes);
  const owned = buildTemplateSnapshot(run, undefined).metadata;
  const metadata = { ...owned, name, labels: { ...owned.labels, [labels.component]: "workflow-jobs" } };
  try {
    await revisions.create({ metadata, revision: 1, data: { changes } });
  } catch (error) {
    if (!isAlreadyExists(error)) throw error;

    const found = await revisions.get(metadata);
    if (!isChildOf(found, run) || found.data?.changes !== changes) throw error;
  }

  return name;
}
