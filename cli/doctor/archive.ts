import { archivedWorkflowRuns } from "#api/archive-api.ts";
import { sweepsWithoutArchive } from "#api/archive-references.ts";
import { hasArchiveFinalizer } from "#api/archive-state.ts";
import { labels } from "#api/labels.ts";
import { keyOf } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { parseTime } from "#api/time.ts";
import { pods } from "#kube/builtin.ts";
import { listAll } from "#kube/client.ts";
import { isNotFound, StatusError } from "#kube/transport.ts";
import { broken, type Check, type Finding, orFine, warning } from "./finding.ts";

/** The archiver can wait for half of this time for a run's children. */
const maxWaitMs = 120_000;

/** Reports nothing if the archive is disabled. */
export const archive: Check = async ({ client, clock, namespace, only }) => {
  const advice =
    "Check the database, the Secret in archive.secretName, and the controller's log. Workflows keep running, but finished runs are not cleaned up.";
  try {
    await client.of(archivedWorkflowRuns).list({ namespace, limit: 1 });
  } catch (error) {
    if (isNotFound(error)) return [];
    if (!(error instanceof StatusError) || error.code < 500) throw error;
    return [broken(error.message, advice)];
  }
  const findings: Finding[] = [];
  // A database that is full or read-only still responds to reads.
  const overdue = (await listAll(client.of(workflowRuns), { namespace: only })).items.find(
    (run) => hasArchiveFinalizer(run) && clock.now() - (parseTime(run.status?.completionTime) ?? Infinity) > maxWaitMs,
  );
  if (overdue) findings.push(broken(`WorkflowRun ${keyOf(overdue)} has finished but is still not archived`, advice));
  const outdated = (await listAll(client.of(pods), { namespace: only, labelSelector: labels.runtime })).items.find(
    (pod) => pod.status?.phase === "Running" && sweepsWithoutArchive(pod),
  );
  if (outdated) {
    const text = `Pod ${keyOf(outdated)} started before the archive was enabled, so finished runs stay in its namespace`;
    findings.push(warning(text, "Wait until the Pod has drained, or delete it."));
  }
  return orFine(findings, "finished runs are being archived");
};
