import { archivedWorkflowRuns, isFromArchive } from "#api/archive/api.ts";
import { callerOf } from "#api/artifacts/expiry.ts";
import { annotations } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { readArtifactOwner } from "#kube/artifact-owner.ts";
import { pathOf } from "#kube/resource.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import type { ClusterContext } from "./context.ts";
import { findHolder } from "./find-artifacts.ts";

/** Marks all artifacts of a finished Run or WorkflowRun as deleted. The sweep removes their data. */
export async function deleteArtifacts(text: string, cluster: ClusterContext): Promise<void> {
  const { client, namespace, env } = cluster;
  const { kind, object } = await findHolder(text, cluster);
  const { name, uid, resourceVersion } = object.metadata;
  const caller = callerOf(object);
  if (caller !== undefined) {
    const owner = (await readArtifactOwner(client, object))?.metadata.name ?? caller.name;
    throw new CliError(`${kind} "${name}" is part of WorkflowRun "${owner}"`, {
      advice: `Delete the artifacts of the whole run with: ${env.invokedAs} artifact delete workflowrun/${owner}`,
      exitCode: exitCodes.rejected,
    });
  }
  const completionTime = object.status?.completionTime;
  if (completionTime === undefined) {
    throw new CliError(`cannot delete the artifacts of ${kind} "${name}", because it has not finished`, {
      advice: "Wait for it to finish, or stop it.",
      exitCode: exitCodes.rejected,
    });
  }
  if (isFromArchive(object)) {
    const path = pathOf(archivedWorkflowRuns, { namespace, name: uid, subresource: "artifacts" });
    await client.transport.request({ method: "DELETE", path });
    return;
  }
  // The version makes this fail if a Retry has reopened the run meanwhile.
  const patch = { metadata: { uid, resourceVersion, annotations: { [annotations.artifactsDeleted]: completionTime } } };
  if (kind === "Run") await client.of(runs).patch(object.metadata, patch);
  else await client.of(workflowRuns).patch(object.metadata, patch);
}
