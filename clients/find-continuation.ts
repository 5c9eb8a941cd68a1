/** Searches the cluster and the archive for the run that has continued a run. */
import { archiveSelector } from "#api/archive/api.ts";
import { callerOf } from "#api/artifacts/expiry.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { workflowRuns } from "#api/resources.ts";
import {
  continuationOf,
  continuedUid,
  hasEndedWithoutSuccess,
  type LaterRun,
  maxLaterRuns,
} from "#api/workflows/continuation.ts";
import { isGithubRun } from "#api/workflows/reuse-command.ts";
import { createSummaryClient, listAll } from "#kube/client.ts";
import type { Client } from "#kube/resource.ts";
import { parseTime } from "#util/time.ts";
import { listArchived } from "./archive-client.ts";

/** Returns undefined for a run that has no work left. The result is only a hint, so a list that fails counts as empty. */
export async function findContinuation(run: WorkflowRun, client: Client): Promise<LaterRun | undefined> {
  if (!hasEndedWithoutSuccess(run) || callerOf(run) !== undefined || isGithubRun(run)) return undefined;

  const { namespace = "", creationTimestamp } = run.metadata;
  const noRuns = () => ({ items: [] });
  // The cluster is read first, so a run that moves to the archive in the meantime is in at least one list.
  const summaries = createSummaryClient(client.transport).of(workflowRuns);
  const live = await listAll(summaries, { namespace, labelSelector: `!${labels.workflowRunUID}` }).catch(noRuns);

  const since = new Date(parseTime(creationTimestamp) ?? 0);
  const fieldSelector = archiveSelector({ workflow: run.spec.workflowRef?.name, since });
  const archived = await listArchived(client, { namespace, fieldSelector, limit: maxLaterRuns }).catch(noRuns);

  const byUid = new Map([...archived.items, ...live.items].map((each) => [each.metadata.uid, each]));
  const byContinuedUid = Map.groupBy(byUid.values(), continuedUid);
  return continuationOf(run, (uid) => byContinuedUid.get(uid) ?? []);
}
