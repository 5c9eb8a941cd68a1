import { maxNumberedRuns, type Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflows } from "#api/resources.ts";
import type { Client } from "#kube/resource.ts";
import { isConflict } from "#kube/transport.ts";
import { retryAtOnce } from "#util/retry.ts";

/** Each conflict means that another write has succeeded, so this is enough for all workers of the controller. */
const maxTries = 16;

/**
 * Assigns the Workflow's next number to a run. The write has the version that was read, so no two runs get the same
 * number. The Workflow records the run's UID, so that a reconcile after a crash gets the number that was already
 * assigned.
 */
export async function assignRunNumber(client: Client, workflow: Workflow, run: WorkflowRun): Promise<number> {
  const { uid } = run.metadata;
  return await retryAtOnce(maxTries, isConflict, async () => {
    const live = await client.of(workflows).get(workflow.metadata);
    const earlier = live.status?.numberedRuns ?? [];
    const assigned = earlier.find((each) => each.uid === uid);
    if (assigned !== undefined) return assigned.number;

    const number = (earlier.at(-1)?.number ?? 0) + 1;
    const numberedRuns = [...earlier, { uid, number }].slice(-maxNumberedRuns);
    await client.of(workflows).update({ ...live, status: { ...live.status, numberedRuns } }, "status");
    return number;
  });
}
