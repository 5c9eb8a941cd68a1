import { describeLoss, lifetimeOf, stateOfStamp } from "#api/artifacts/expiry.ts";
import type { JobFiles } from "#api/batches/results-api.ts";
import { withArchive } from "#clients/archive-client.ts";
import { readTopLevelRun } from "#clients/artifact-owner.ts";
import { createSummaryClient } from "#kube/client.ts";
import type { Client } from "#kube/resource.ts";
import { ArtifactInvalidError, StoreUnavailableError } from "#stores/port.ts";
import type { Clock } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";

/**
 * Rejects the files of a batch job that have expired or were deleted, because they stay in the store until a sweep.
 * The agent checks this because the run-extension-api has no permission to read WorkflowRuns.
 *
 * @throws ArtifactInvalidError, StoreUnavailableError
 */
export async function requireAvailableFiles(
  { client, clock }: { readonly client: Client; readonly clock: Pick<Clock, "now"> },
  namespace: string,
  { stamp, caller }: JobFiles,
): Promise<void> {
  const stored = withArchive(createSummaryClient(client.transport));
  const owner = await readTopLevelRun(stored, namespace, caller).catch((error: unknown) => {
    throw new StoreUnavailableError(`could not check whether the files are still available: ${errorMessage(error)}`);
  });

  const state = owner ? stateOfStamp(stamp, lifetimeOf(owner), clock.now()) : "Available";
  if (state === "Available") return;
  throw new ArtifactInvalidError(
    `the job's artifact "files" ${describeLoss(state)}; run the job again to produce new files`,
  );
}
