import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { workflowRuns } from "#api/resources.ts";
import { withKstatus } from "#api/status/kstatus.ts";
import { withStatus } from "#api/status/with-status.ts";
import { pageName } from "#api/workflows/job-changes.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { nextPage, pagesOf, withPages } from "#clients/job-details.ts";
import { protect } from "#controllers/archive/protection.ts";
import type { ControllerDeps } from "#controllers/informers.ts";
import { gatesWait, recordEvent, workflowEnd } from "#controllers/status-events.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import type { Client } from "#kube/resource.ts";
import { isAlreadyExists, isTransient } from "#kube/transport.ts";
import { isChildOf } from "#workflows/children/meta.ts";
import type { WorkflowPlan } from "#workflows/plan.ts";
import { bytesOf, maxStoredBytes } from "#workflows/runs/status-budget.ts";
import { buildTemplateSnapshot } from "#workflows/templates/snapshot.ts";
import { moveEvents } from "../job/move-events.ts";
import { writeCostMs } from "../pace.ts";
import { recordContinuation } from "../reuse/read-earlier.ts";
import { type ObservedState, planIn } from "../run/context.ts";
import { type ControllerState, recallOutages } from "../state.ts";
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

/** The third stage of a reconcile stores the status of a WorkflowRun, and reports its changes as Events. */
export async function persist(
  state: ControllerState,
  observed: ObservedState,
  status: WorkflowRunStatus,
): Promise<void> {
  const { deps, informers } = state;
  const { client, clock } = deps;
  if (status.reuse?.confirmed) await recordContinuation(deps, informers, observed.run, observed.earlier);

  const run = await protect(deps, informers, observed.run, status);

  const reported = withKstatus("WorkflowRun", status, clock.now());
  const writeStart = clock.monotonic();
  const written = await writeStatus(client, run, reported, planIn(observed.graph)).catch((error: unknown) => {
    if (isTransient(error)) recallOutages(state, run).isCutOff = true;
    throw error;
  });

  // A run that was deleted during the write has been forgotten, and must not be remembered again.
  const memory = state.memories.get(run.metadata.uid);
  if (memory !== undefined) memory.writeMs = writeCostMs(status, clock.monotonic() - writeStart);

  informers.workflowRuns.noteWrite(written, run.metadata.resourceVersion);
  recordEvents(deps, run, status);
}

function recordEvents(deps: ControllerDeps, run: WorkflowRun, status: WorkflowRunStatus): void {
  const events = [gatesWait(run.status, status), ...moveEvents(run.status, status), workflowEnd(run.status, status)];
  for (const event of events) if (event !== undefined) recordEvent(deps.recorder, workflowRuns, run, event);
}
