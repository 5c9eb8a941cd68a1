import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { adoptedCalls } from "#api/workflows/reuse.ts";
import { withArchive } from "#clients/archive-client.ts";
import { createClient } from "#clients/client.ts";
import type { Client } from "#kube/resource.ts";
import { isForbidden, isNotFound } from "#kube/transport.ts";
import { maxLevels } from "#workflows/templates/uses.ts";

const concurrentReads = 16;

/**
 * Reads the called runs that a run has adopted, and their descendants. They belong to an earlier run, which can be
 * archived. Deleted and forbidden runs are left out.
 */
export async function readAdoptedRuns(run: WorkflowRun, { transport }: Client): Promise<WorkflowRun[]> {
  const { namespace = "" } = run.metadata;
  // The client of krt announces each read from the archive, as if the user had asked for that object.
  const stored = withArchive(createClient(transport)).of(workflowRuns);
  const read = (name: string): Promise<WorkflowRun | undefined> =>
    stored
      .get({ namespace, name })
      .catch((error: unknown) => (isNotFound(error) || isForbidden(error) ? undefined : Promise.reject(error)));

  const found: WorkflowRun[] = [];
  let names = adoptedCalls(run);
  for (let level = 1; level < maxLevels; level++) {
    const results: (WorkflowRun | undefined)[] = [];
    while (names.length > 0) results.push(...(await Promise.all(names.splice(0, concurrentReads).map(read))));

    const called = results.filter((each) => each !== undefined);
    found.push(...called);
    names = called
      .flatMap(({ status }) => Object.values(status?.jobs ?? {}))
      .flatMap((job) => job.workflowRunName ?? []);
  }

  return found;
}
