import { controllingFunction, replicaSelector } from "#api/functions/replicas.ts";
import type { Run } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { listAll } from "#kube/client.ts";
import type { ClientContext } from "#sdk/context.ts";

export const isReplicaNamed = (run: Run, name: string): boolean => controllingFunction(run)?.name === name;

/** Lists the replicas of a Function, oldest first. This needs no permission for Functions. */
export async function listReplicas(
  name: string,
  { client, namespace }: Pick<ClientContext, "client" | "namespace">,
): Promise<Run[]> {
  const { items } = await listAll(client.of(runs), { namespace, labelSelector: replicaSelector(name) });
  const created = ({ metadata }: Run) => metadata.creationTimestamp ?? "";
  return items.filter((run) => isReplicaNamed(run, name)).sort((a, b) => created(a).localeCompare(created(b)));
}
