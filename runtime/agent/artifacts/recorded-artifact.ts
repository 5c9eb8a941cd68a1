import type { ArtifactAddress } from "#api/artifacts/download-api.ts";
import { artifactState, describeLoss, lifetimeOf } from "#api/artifacts/expiry.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { withArchive } from "#clients/archive-client.ts";
import { readArtifactOwner } from "#clients/artifact-owner.ts";
import { loadJobDetails } from "#clients/job-details.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { createSummaryClient } from "#kube/client.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { isSourceEntry, runUidOf } from "#stores/location.ts";
import type { Clock } from "#system/ports.ts";

const notFound = (message: string) => new StatusError(failure(404, "NotFound", message));

/**
 * Returns the reference that the status of a Run or a WorkflowRun records. It never reads a spec, in which users can
 * write any reference. The agent does this because the run-extension-api may not read WorkflowRuns or their pages.
 *
 * @throws StatusError 404 if there is no such artifact, or if it has expired or was deleted
 */
export async function findRecordedArtifact(
  { client, clock }: { readonly client: Client; readonly clock: Pick<Clock, "now"> },
  address: ArtifactAddress,
  signal: AbortSignal,
): Promise<ArtifactRef> {
  const stored = withArchive(createSummaryClient(client.transport));
  const { resource, name, artifact } = address;
  const { holder, ref } = await (resource === "runs" ? findInRun : findInWorkflowRun)(stored, address, signal);
  if (ref === undefined) {
    throw notFound(
      resource === "runs"
        ? `Run "${name}" has no artifact "${artifact}"`
        : `WorkflowRun "${name}" has no artifact "${artifact}"; specify it as JOB/ARTIFACT`,
    );
  }

  // The data stays in the store until the next sweep, or for as long as another run needs it.
  const owner = await readArtifactOwner(stored, holder, signal);
  const state = owner ? artifactState(ref, lifetimeOf(owner), clock.now()) : "Available";
  if (state === "Available") return ref;
  throw notFound(`artifact "${ref.name}" ${describeLoss(state)}; run its job again to produce a new one`);
}

interface Found {
  readonly holder: Run | WorkflowRun;
  readonly ref: ArtifactRef | undefined;
}

async function findInRun(client: Client, address: ArtifactAddress, signal: AbortSignal): Promise<Found> {
  const { namespace, name, artifact } = address;
  const run = await client.of(runs).get({ namespace, name }, signal);
  // A Run stores a Git commit in a shared entry, and all other artifacts in the entry with its UID.
  const mayHold = (entry = "") => entry === run.metadata.uid || isSourceEntry(entry);
  return { holder: run, ref: run.status?.artifactRefs?.find((ref) => ref.name === artifact && mayHold(runUidOf(ref))) };
}

async function findInWorkflowRun(client: Client, address: ArtifactAddress, signal: AbortSignal): Promise<Found> {
  const { namespace, name, artifact } = address;
  const refIn = ({ status }: WorkflowRun) =>
    Object.entries(status?.jobs ?? {})
      .flatMap(([job, { artifacts = {} }]) => Object.entries(artifacts).map(([key, ref]) => ({ job, key, ref })))
      .find(({ job, key }) => `${job}/${key}` === artifact)?.ref;

  const run = await client.of(workflowRuns).get({ namespace, name }, signal);
  // The summary of a finished large run lists most artifacts, and its pages can have tens of megabytes.
  return { holder: run, ref: refIn(run) ?? refIn(await loadJobDetails(client.of(controllerRevisions), run, signal)) };
}
