import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { objectKey } from "#api/meta.ts";
import { continuationOf, continuedUid, hasEndedWithoutSuccess, maxLaterRuns } from "#api/workflows/continuation.ts";
import type { Archive } from "#archive/port.ts";
import type { Informers } from "#controllers/informers.ts";
import { parseTime } from "#util/time.ts";

interface NamespaceArchive {
  readonly archive: Archive;
  readonly namespaceUid: string;
}

/**
 * Returns the run that has continued a run.
 *
 * @param archived where to search besides the cluster. This reads stored data: 0.6.0 did not record continuations.
 * @param counts selects the runs that count
 */
export async function readContinuation(
  run: WorkflowRun,
  informers: Informers,
  archived: NamespaceArchive | undefined,
  counts?: (later: WorkflowRun) => boolean,
): Promise<WorkflowRun | undefined> {
  if (!hasEndedWithoutSuccess(run)) return undefined;

  const byContinuedUid = Map.groupBy(archived ? await archivedSince(run, archived) : [], continuedUid);
  const runsAfter = (uid: string) => [
    ...(byContinuedUid.get(uid) ?? []),
    ...informers.workflowRuns.byIndex("continues", objectKey(run.metadata.namespace, uid)),
  ];
  return continuationOf(run, runsAfter, counts);
}

async function archivedSince({ metadata, spec }: WorkflowRun, { archive, namespaceUid }: NamespaceArchive) {
  const query = { namespaceUid, workflow: spec.workflowRef?.name, since: parseTime(metadata.creationTimestamp) };
  const { items } = await archive.list({ ...query, limit: maxLaterRuns });
  return items.map(({ workflowRun }) => workflowRun);
}
