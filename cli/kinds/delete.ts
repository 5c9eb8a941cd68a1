import { isFromArchive } from "#api/archive/api.ts";
import { workflowRuns } from "#api/resources.ts";
import { waitForArchival } from "#clients/archive-client.ts";
import { createSummaryClient } from "#kube/client.ts";
import { isNotFound } from "#kube/transport.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { isFiltered, isInvisible } from "./filters.ts";
import { forEachTarget, read, resolveTargets, type Target } from "./targets.ts";
import type { RunVerb } from "./types.ts";

export const remove: RunVerb = (request, env) => {
  const { words, flags, parent } = request;
  if (parent === undefined && isFiltered(flags) && /^(workflow|wf)$/i.test(words[0] ?? "")) {
    throw new CliError(`"${words[0]}" can mean Workflows or WorkflowRuns; nothing was deleted`, {
      advice: "Specify `workflowruns` for the runs, or `workflows` for their templates.",
    });
  }

  return inCluster(flags, env, async (cluster) => {
    return forEachTarget(await resolveTargets(request, cluster), cluster, async (target) => {
      const { kind, name } = target;
      await rejectAmbiguous(target, cluster);
      await (kind.remove ? kind.remove(name, cluster, target.uid) : deleteObject(target, cluster));
      env.out.write(`${kind.title} ${name} deleted\n`);
      return undefined;
    });
  });
};

async function deleteObject(target: Target, cluster: ClusterContext): Promise<void> {
  const { client, namespace, env } = cluster;
  const { kind, name } = target;
  const uid = target.uid ?? (kind.includes && (await read(target, cluster)).object.metadata.uid);
  try {
    await client.of(kind.resource).delete({ name, namespace }, uid === undefined ? {} : { preconditions: { uid } });
    if (kind.resource === workflowRuns) await waitForArchival(client, { name, namespace }, env.clock);
  } catch (error) {
    if (kind.resource !== workflowRuns || !isNotFound(error)) throw error;
    if (!isFromArchive((await read(target, cluster)).object)) throw error;
    throw new CliError(`WorkflowRun ${name} is only in the archive`, {
      advice: `To delete the archived copy, run \`${env.invokedAs} workflow delete-archived ${name}\`.`,
      exitCode: exitCodes.rejected,
    });
  }
}

/**
 * `krt workflow delete` means WorkflowRuns, and `krt delete workflow` means Workflows. Users cannot be expected to know
 * that.
 */
async function rejectAmbiguous({ kind, name, hasPrefix, uid }: Target, cluster: ClusterContext): Promise<void> {
  if (kind.twin === undefined || hasPrefix || uid !== undefined) return;

  const client = createSummaryClient(cluster.client.transport);
  for (const resource of [kind.twin, kind.resource]) {
    try {
      await client.of(resource).get({ name, namespace: cluster.namespace });
    } catch (error) {
      if (isInvisible(error)) return;
      throw error;
    }
  }

  throw new CliError(`"${name}" is the name of both a Workflow and a WorkflowRun, so neither was deleted`, {
    advice: `Specify workflowrun/${name} or workflow/${name}.`,
  });
}
