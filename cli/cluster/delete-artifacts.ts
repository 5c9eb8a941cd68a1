import { archivedWorkflowRuns, isFromArchive } from "#api/archive/api.ts";
import { callerOf } from "#api/artifacts/expiry.ts";
import { annotations } from "#api/labels.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { readArtifactOwner } from "#clients/artifact-owner.ts";
import { pathOf } from "#kube/resource.ts";
import { isNotFound } from "#kube/transport.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import type { ClusterContext } from "./context.ts";
import { findHolder } from "./find-artifacts.ts";

/** Deletes the artifacts of several runs. It checks every name first, because a deletion cannot be undone. */
export async function deleteArtifacts(names: readonly string[], cluster: ClusterContext): Promise<void> {
  const targets: { text: string; resolvedName: string }[] = [];
  for (const text of names) {
    const { kind, object } = await findFinishedRun(text, cluster).catch((error: unknown) =>
      Promise.reject(targets.length > 0 && isNotFound(error) ? notARun(text, cluster) : error),
    );
    const { name, uid } = object.metadata;
    targets.push({ text, resolvedName: `${kind.toLowerCase()}/${isFromArchive(object) ? uid : name}` });
  }

  for (const { text, resolvedName } of targets) {
    await markDeleted(resolvedName, cluster);
    cluster.env.out.write(`artifacts of ${text} deleted\n`);
  }
}

const notARun = (text: string, { namespace }: ClusterContext): CliError =>
  new CliError(`"${text}" is not a Run or a WorkflowRun in namespace ${namespace}, so nothing was deleted`, {
    advice: "This command deletes all artifacts of the runs that you name. It cannot delete a single artifact.",
    exitCode: exitCodes.rejected,
  });

/** @throws CliError if the run has not finished, or is part of a WorkflowRun */
async function findFinishedRun(text: string, cluster: ClusterContext) {
  const { client, env } = cluster;
  const { kind, object } = await findHolder(text, cluster);
  const { name } = object.metadata;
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

  return { kind, object, completionTime };
}

/** Marks all artifacts of a run as deleted. The sweep removes their data. */
async function markDeleted(text: string, cluster: ClusterContext): Promise<void> {
  const { client, namespace } = cluster;
  // The run may have changed while the other names were checked.
  const { kind, object, completionTime } = await findFinishedRun(text, cluster);
  const { uid, resourceVersion } = object.metadata;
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
