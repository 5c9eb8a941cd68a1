import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { objectKey } from "#api/meta.ts";
import { continuationOf, continuedUid, hasEndedWithoutSuccess, maxLaterRuns } from "#api/workflows/continuation.ts";
import type { Archive } from "#archive/port.ts";
import type { Informers } from "#controllers/informers.ts";
import { parseTime } from "#util/time.ts";

/** Returns the run that has continued an archived run. It is in the cluster, or has been archived too. */
export async function readContinuation(
  run: WorkflowRun,
  namespaceUid: string,
  archive: Archive,
  informers: Informers,
): Promise<WorkflowRun | undefined> {
  if (!hasEndedWithoutSuccess(run)) return undefined;

  const { namespace, creationTimestamp } = run.metadata;
  const query = { namespaceUid, workflow: run.spec.workflowRef?.name, since: parseTime(creationTimestamp) };
  const { items } = await archive.list({ ...query, limit: maxLaterRuns });
  const archived = Map.groupBy(
    items.map(({ workflowRun }) => workflowRun),
    continuedUid,
  );
  return continuationOf(run, (uid) => [
    ...(archived.get(uid) ?? []),
    ...informers.workflowRuns.byIndex("continues", objectKey(namespace, uid)),
  ]);
}
