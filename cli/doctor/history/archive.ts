/** Measures how far back the archive and its logs reach. */
import { archivedWorkflowRuns, archiveSelector } from "#api/archive/api.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { createdAt } from "#api/meta.ts";
import { readArchivedFamily } from "#clients/archive-client.ts";
import { StatusError } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { humanDuration } from "#util/human-duration.ts";
import { parseTime } from "#util/time.ts";
import { type Finding, ok } from "../finding.ts";
import { ifVisible } from "./if-visible.ts";
import { logsPerWork } from "./inventory.ts";
import { logFindings } from "./logs.ts";

/** The precision of a creation timestamp. */
const precisionMs = 1000;

/** Reports nothing without an archive. The `archive` check reports an archive that is unavailable. */
export async function archiveFindings(context: ClientContext, runtimes: readonly Runtime[]): Promise<Finding[]> {
  const oldest = await oldestArchived(context).catch((error: unknown) => {
    if (!(error instanceof StatusError)) throw error;
  });
  if (oldest === undefined) return [];

  const finishedAt = parseTime(oldest.status?.completionTime) ?? createdAt(oldest);
  const family = await ifVisible(readArchivedFamily(context.client, oldest.metadata));
  const started = (family?.runs ?? []).filter(({ status }) => status?.assignedPod);
  // Names can repeat in the archive.
  const logs = started.slice(0, logsPerWork).map(({ metadata }) => metadata.uid);
  return [
    ok(`the archive reaches back ${humanDuration(context.clock.now() - finishedAt)}`),
    ...(await logFindings(context, [{ finishedAt, logs }], runtimes, "archived runs")),
  ];
}

/** The archive lists the newest run first and can have millions of runs, so this is a binary search over time. */
async function oldestArchived({ client, namespace }: ClientContext): Promise<WorkflowRun | undefined> {
  async function newestBefore(time?: number): Promise<WorkflowRun | undefined> {
    const fieldSelector = archiveSelector({ until: time === undefined ? undefined : new Date(time) });
    return (await client.of(archivedWorkflowRuns).list({ namespace, fieldSelector, limit: 1 })).items[0];
  }

  let oldest = await newestBefore();
  let emptyUntil = 0;
  while (oldest !== undefined && createdAt(oldest) - emptyUntil > precisionMs) {
    const middle = Math.floor((emptyUntil + createdAt(oldest)) / 2);
    const older = await newestBefore(middle);
    if (older === undefined) emptyUntil = middle;
    else oldest = older;
  }

  return oldest;
}
